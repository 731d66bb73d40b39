//! Which places there are, and folders that are not as one would wish.

use super::*;

#[test]
fn only_folders_and_buckets_are_places() {
    let refused = |url| {
        let error = Destination::parse(url).expect_err("it is refused");
        error.to_string()
    };
    assert!(refused("file://backups").contains("must begin with /"));
    assert!(refused("https://example.org").contains("not file, s3, gs or az"));
    for url in ["s3:///prefix", "gs:///prefix", "az:///prefix"] {
        assert!(refused(url).contains("bucket is missing"), "{url}");
    }
    assert!(refused("az://backups@account/prefix").contains("az://CONTAINER@ACCOUNT.blob.core.windows.net"));
    assert!(
        matches!(Destination::parse("file:///backups"), Ok(Destination::Folder(folder)) if folder == Path::new("/backups"))
    );
}

#[tokio::test]
async fn a_full_volume_is_told_also_by_the_last_piece_of_a_file() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let destination = Destination::Folder(folder.path().to_owned());
    destination.put("small", b"one piece").await.expect("there is room");
    let full = folder.path().join("full.tmp");
    std::os::unix::fs::symlink("/dev/full", &full).expect("a link can be made");
    for failure in [
        destination.put("full", b"one piece").await.err(),
        destination
            .put_file("full.tmp", &folder.path().join("small"))
            .await
            .err(),
        destination.get_file("small", &full).await.err(),
    ] {
        let told = with_causes(&failure.expect("it fails"));
        assert!(told.contains("No space left on device"), "{told}");
    }
}

#[tokio::test]
async fn what_a_file_system_keeps_at_its_root_is_no_cluster() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    for name in ["cluster-1", "lost+found"] {
        std::fs::create_dir(folder.path().join(name)).expect("a folder can be made");
    }
    let found = Destination::Folder(folder.path().to_owned()).folders("").await;
    assert_eq!(found.expect("it can be listed"), ["cluster-1"]);
}
