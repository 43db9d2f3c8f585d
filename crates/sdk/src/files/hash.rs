//! A SHA-256 hash, written in hexadecimal.

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::fmt;
use std::io::{self, BufRead};

const HASH_BYTES: usize = 32;

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(crate) struct Hash(pub(crate) [u8; HASH_BYTES]);

impl Hash {
    pub(crate) fn of(bytes: &[u8]) -> Hash {
        Hash(Sha256::digest(bytes).into())
    }

    /// Takes constant memory.
    pub(crate) fn of_stream(mut stream: impl BufRead) -> io::Result<Hash> {
        let mut hasher = Sha256::new();
        while let bytes @ [_, ..] = stream.fill_buf()? {
            hasher.update(bytes);
            let length = bytes.len();
            stream.consume(length);
        }
        Ok(Hash(hasher.finalize().into()))
    }

    pub(crate) fn of_parts(parts: &[&[u8]]) -> Hash {
        Hash::of(&parts.concat())
    }

    /// Hashes the value's JSON text, without white space.
    pub(crate) fn of_json(value: &impl Serialize) -> Hash {
        Hash::of_parts(&[&serde_json::to_vec(value).expect("all keys are strings")])
    }
}

impl fmt::Display for Hash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

impl From<Hash> for String {
    fn from(hash: Hash) -> String {
        hash.to_string()
    }
}

impl TryFrom<String> for Hash {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Hash, &'static str> {
        let digits: Option<Vec<u32>> = text.chars().map(|digit| digit.to_digit(16)).collect();
        let digits = digits.filter(|digits| digits.len() == 2 * HASH_BYTES).ok_or("a hash must have 64 hexadecimal digits")?;
        Ok(Hash(std::array::from_fn(|index| (digits[2 * index] * 16 + digits[2 * index + 1]) as u8)))
    }
}
