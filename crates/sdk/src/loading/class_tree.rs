//! Arranges the copies of the classes of one folder, so that their imports and their relative paths still work.

use super::programs::relative_path;
use crate::files::sources::first_name;
use quorate_engine::collections::ChunkMap;
use quorate_python::class_files::ClassFiles;
use quorate_scenario::text::python::PythonTable;
use std::path::{Path, PathBuf};

pub(super) struct ClassTree {
    /// The original of each copy. The paths of copies are relative to the root of the tree.
    pub(super) originals: ChunkMap<PathBuf, PathBuf>,
    /// The working directory of the copied classes.
    pub(super) folder: PathBuf,
    /// Folders of originals, each with the folder that mirrors it. The first is the root.
    mirrors: Vec<(PathBuf, PathBuf)>,
}

impl ClassTree {
    /// The classes must have the same folder.
    pub(super) fn of(classes: &[(&PythonTable, &ClassFiles)]) -> ClassTree {
        let folder = &classes[0].1.folder;
        assert!(classes.iter().all(|(_, files)| files.folder == *folder), "the classes of a tree share their folder");
        let named: Vec<(&str, &Path)> = classes.iter().flat_map(|(table, files)| named_files(table, files)).collect();
        let relative = named.iter().filter(|(written, _)| Path::new(written).is_relative()).map(|(_, file)| *file);
        // An import may also read the settings of the system or of the user, which must not be published.
        let parent = folder.parent().filter(|parent| parent.parent().is_some()).unwrap_or(folder);
        let data = classes.iter().flat_map(|(_, files)| &files.data).map(PathBuf::as_path);
        let near = data.clone().filter(|file| is_visible_in(file, parent) || is_visible_in(file, folder));
        let root = relative.chain(near).fold(folder.as_path(), common_ancestor);

        let mut tree =
            ClassTree { originals: ChunkMap::new(), folder: PathBuf::new(), mirrors: vec![(root.into(), PathBuf::new())] };
        for (_, file) in &named {
            if tree.mirrored(file).is_none() {
                let is_unused = |name: &str| !root.join(name).exists() && tree.mirrors.iter().all(|(_, mirror)| mirror != name);
                let mirror = first_name("outside", "", is_unused);
                tree.mirrors.push((file.parent().expect("a file is in a folder").into(), mirror.into()));
            }
        }
        let is_shown =
            |file: &&Path| is_visible_in(file, folder) || tree.mirrors.iter().any(|(from, _)| is_visible_in(file, from));
        let data: Vec<&Path> = data.filter(is_shown).collect();
        let modules = classes.iter().flat_map(|(_, files)| &files.modules).map(|(file, _)| file.as_path());
        for file in named.iter().map(|(_, file)| *file).chain(modules).chain(data) {
            tree.originals.extend(tree.mirrored(file).map(|copy| (copy, file.to_path_buf())));
        }
        classes.iter().for_each(|(_, files)| tree.add_modules_beside_class(files));

        tree.folder = tree.mirrored(folder).expect("the root is above the folder");
        // Archives and git drop an empty folder.
        if !tree.originals.keys().any(|copy| copy.starts_with(&tree.folder)) {
            tree.folder = PathBuf::new();
        }
        tree
    }

    /// A module may have been found through `PYTHONPATH` or an absolute path. An import always looks beside the class too.
    fn add_modules_beside_class(&mut self, files: &ClassFiles) {
        let class = self.mirrored(&files.class_file).expect("each named file has a mirror");
        for (file, import_path) in files.modules.iter().filter(|(file, _)| Some(file) != files.invariants.as_ref()) {
            if *file != files.class_file {
                self.originals.entry(class.with_file_name(import_path)).or_insert_with(|| file.clone());
            }
        }
    }

    fn mirrored(&self, file: &Path) -> Option<PathBuf> {
        self.mirrors.iter().find_map(|(from, to)| Some(to.join(file.strip_prefix(from).ok()?)))
    }

    /// The path from [`Self::folder`] to the copy of a class or of its invariants.
    pub(super) fn path_to(&self, file: &Path) -> PathBuf {
        relative_path(&self.mirrored(file).expect("each named file has a mirror"), &self.folder)
    }
}

/// The files that the scenario names, each as it is written and as an absolute path.
fn named_files<'a>(table: &'a PythonTable, files: &'a ClassFiles) -> impl Iterator<Item = (&'a str, &'a Path)> {
    let invariants = table.invariants.as_deref().zip(files.invariants.as_deref());
    [(table.class.as_str(), files.class_file.as_path())].into_iter().chain(invariants)
}

/// Whether the file is below the folder, and no name on the way begins with a dot.
fn is_visible_in(file: &Path, folder: &Path) -> bool {
    file.strip_prefix(folder).is_ok_and(|inner| inner.iter().all(|name| !name.to_string_lossy().starts_with('.')))
}

fn common_ancestor<'p>(folder: &'p Path, file: &Path) -> &'p Path {
    folder.ancestors().find(|ancestor| file.starts_with(ancestor)).unwrap_or(folder)
}
