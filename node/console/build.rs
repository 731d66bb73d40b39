//! Embeds `dist`, which is committed so that building needs no Node.js, with a gzip copy of each file.

use std::error::Error;
use std::fmt::Write as _;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::{env, fs};

use flate2::Compression;
use flate2::write::GzEncoder;

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=dist");
    let out = PathBuf::from(env::var("OUT_DIR")?);
    let mut files = Vec::new();
    collect_files(Path::new("dist"), &mut files)?;
    files.sort();
    let mut table = String::from("&[\n");
    for (number, file) in files.iter().enumerate() {
        let bytes = fs::read(file)?;
        let mut gzip = GzEncoder::new(Vec::new(), Compression::best());
        gzip.write_all(&bytes)?;
        fs::write(out.join(format!("{number}.gz")), gzip.finish()?)?;
        fs::write(out.join(number.to_string()), bytes)?;
        let name = file.strip_prefix("dist")?.to_string_lossy().replace('\\', "/");
        writeln!(
            table,
            "({name:?}, include_bytes!(\"{number}\"), include_bytes!(\"{number}.gz\")),"
        )?;
    }
    Ok(fs::write(out.join("files.rs"), table + "]")?)
}

fn collect_files(directory: &Path, files: &mut Vec<PathBuf>) -> std::io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.is_dir() {
            collect_files(&path, files)?;
        } else {
            files.push(path);
        }
    }
    Ok(())
}
