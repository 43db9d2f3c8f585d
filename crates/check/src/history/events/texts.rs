//! An arena that stores many short strings in few allocations, and frees them in insertion order.

#[derive(Default)]
pub(super) struct TextArena {
    blocks: Vec<String>,
    /// The index of the first block that has not been freed.
    first_block: usize,
    bytes: u64,
}

/// The location of a string in a [`TextArena`].
#[derive(Clone, Copy, Default)]
pub(super) struct TextId {
    block: u32,
    start: u32,
    length: u32,
}

/// The size of a block. A longer string gets a block of its own.
const BLOCK_BYTES: usize = 1 << 20;

impl TextArena {
    pub(super) fn add(&mut self, text: &str) -> TextId {
        if self.blocks.last().is_none_or(|block| block.len() + text.len() > block.capacity()) {
            let block = String::with_capacity(text.len().max(BLOCK_BYTES));
            self.bytes += block.capacity() as u64;
            self.blocks.push(block);
        }
        let block_index = self.blocks.len() - 1;
        let block = &mut self.blocks[block_index];
        let start = block.len();
        block.push_str(text);
        TextId { block: block_index as u32, start: start as u32, length: text.len() as u32 }
    }

    pub(super) fn get(&self, id: TextId) -> &str {
        &self.blocks[id.block as usize][id.start as usize..][..id.length as usize]
    }

    /// Frees all blocks before the block that holds `id`.
    pub(super) fn free_before(&mut self, id: TextId) {
        while self.first_block < id.block as usize {
            self.bytes -= self.blocks[self.first_block].capacity() as u64;
            self.blocks[self.first_block] = String::new();
            self.first_block += 1;
        }
    }

    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_found_until_they_are_freed() {
        let mut texts = TextArena::default();
        let long_text = "x".repeat(BLOCK_BYTES + 1);
        let ids: Vec<TextId> = ["a", "bc", &long_text, "", "d"].iter().map(|text| texts.add(text)).collect();
        let lengths: Vec<usize> = ids.iter().map(|id| texts.get(*id).len()).collect();
        assert_eq!(lengths, [1, 2, BLOCK_BYTES + 1, 0, 1]);
        let bytes_before = texts.bytes();
        texts.free_before(ids[2]);
        assert_eq!(bytes_before - texts.bytes(), BLOCK_BYTES as u64);
        assert_eq!((texts.get(ids[2]), texts.get(ids[4])), (&*long_text, "d"));
    }
}
