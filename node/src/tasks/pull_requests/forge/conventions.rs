//! The fixed properties of a forge's API. There is no default, so a new forge must state each.

#[expect(clippy::struct_excessive_bools, reason = "the properties are independent")]
pub(super) struct Conventions {
    /// Sent with every request.
    pub(super) headers: &'static [(&'static str, &'static str)],
    /// Whether an App's key can take the place of a token.
    pub(super) has_apps: bool,
    /// What the credentials need in order to read a team.
    pub(super) team_access: &'static str,
    pub(super) page_size_parameter: &'static str,
    pub(super) max_page_size: usize,
    /// Whether the page size holds only together with a page number.
    pub(super) needs_page_number: bool,
    /// Whether a large tree continues on further pages.
    pub(super) has_tree_pages: bool,
    /// The endpoint below a repository that resolves a ref.
    pub(super) ref_path: &'static str,
    /// The query of every request for commits.
    pub(super) commit_query: &'static [(&'static str, &'static str)],
    /// The length at which a pull request's list of commits ends without saying so.
    pub(super) max_commits: Option<usize>,
    /// Whether a force push can move a review to the new commit.
    pub(super) moves_reviews: bool,
}
