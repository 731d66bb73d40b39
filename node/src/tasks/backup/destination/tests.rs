//! Tests of destination URL parsing and of directory edge cases.

use super::*;

#[test]
fn parse_accepts_only_directory_and_bucket_urls() {
    let error_for = |url| {
        let error = Destination::parse(url).expect_err("it is refused");
        error.to_string()
    };
    assert!(error_for("file://backups").contains("must begin with /"));
    assert!(error_for("https://example.org").contains("not file, s3, gs or az"));
    for url in ["s3:///prefix", "gs:///prefix", "az:///prefix"] {
        assert!(error_for(url).contains("bucket is missing"), "{url}");
    }
    assert!(error_for("az://backups@account/prefix").contains("az://CONTAINER@ACCOUNT.blob.core.windows.net"));
    assert!(
        matches!(Destination::parse("file:///backups"), Ok(Destination::Folder(dir)) if dir == Path::new("/backups"))
    );
}

#[tokio::test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /dev/full")]
async fn full_volume_is_reported_on_last_chunk() {
    let dir = tempfile::tempdir().expect("a temporary folder");
    let destination = Destination::Folder(dir.path().to_owned());
    destination.put("small", b"one piece").await.expect("there is room");
    let full = dir.path().join("full.tmp");
    std::os::unix::fs::symlink("/dev/full", &full).expect("a link can be made");
    for failure in [
        destination.put("full", b"one piece").await.err(),
        destination.put_file("full.tmp", &dir.path().join("small")).await.err(),
        destination.get_file("small", &full).await.err(),
    ] {
        let message = with_causes(&failure.expect("it fails"));
        assert!(message.contains("No space left on device"), "{message}");
    }
}

#[tokio::test]
async fn lost_and_found_is_not_listed() {
    let dir = tempfile::tempdir().expect("a temporary folder");
    for name in ["cluster-1", "lost+found"] {
        std::fs::create_dir(dir.path().join(name)).expect("a folder can be made");
    }
    let found = Destination::Folder(dir.path().to_owned()).list_dirs("").await;
    assert_eq!(found.expect("it can be listed"), ["cluster-1"]);
}
