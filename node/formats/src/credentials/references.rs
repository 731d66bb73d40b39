//! Recognises values that say where a credential is: a variable, a lookup, or the name of a Secret or a file.

/// How templates and secret stores start a reference, a location or encrypted text.
const PREFIXES: &str = "${ $( {{ {env. {file. < % #{ {cipher} ENC( ENC[ $ANSIBLE_VAULT $__env{ $__file{ $__vault{ \
    vault: keyvault: env:// k8s:// sm:// http:// https://";
/// How programs start to look a value up.
const LOOKUPS: &str = "$ENV{ $env: ENV[ ENV.fetch( env( getenv( sys.env( os.environ os.getenv( process.env. \
    System.getenv( env:";
const KEYWORDS: &str = "null nil none undefined true false yes off enabled disabled auto always never include omit \
    same-origin required optional read write";
/// Parts of the YAML tags that look a value up, such as `!env_var` and `!secret`.
const LOOKUP_TAGS: &str = "env secret vault file include ref getatt import";
/// Words by which a setting asks for the name of a Secret, as in `existingSecret`.
const OBJECT_QUALIFIERS: &str = "existing external from pull tls ca cert certificate";
/// The usual last words in the name of a Secret.
const OBJECT_SUFFIXES: &str = "auth ca cert certificate certificates certs config creds keys keystore secrets tls";
const KEY_FILE_EXTENSIONS: &str = "crt jks json p12 pem pfx txt yaml yml";

pub(super) fn is_among(list: &str, word: &str) -> bool {
    list.split(' ').any(|known| known == word)
}

/// Returns `true` if `value` is not a literal secret: it is nearly empty, a keyword, a path or URL, a reference to a
/// variable or secret, or encrypted.
pub(super) fn is_not_literal(value: &str) -> bool {
    let value = value.trim();
    let is_variable = |name: &str| name.chars().all(|it| it.is_ascii_uppercase() || it == '_');
    // Base64 can start with a slash too.
    let is_path = value.starts_with('/') && !value.ends_with('=');
    value.len() < 3
        || is_path
        || PREFIXES.split(' ').any(|start| value.starts_with(start))
        || KEYWORDS.split(' ').any(|word| value.eq_ignore_ascii_case(word))
        || value.strip_prefix('$').is_some_and(is_variable)
}

/// Returns `true` if `value` starts with a lookup. A credential may follow as its default, as in `env('DB', 'hunter2')`.
pub(super) fn is_lookup(value: &str) -> bool {
    let value = value.trim();
    LOOKUPS.split(' ').any(|start| value.starts_with(start))
        || (value.starts_with("{$") && value.contains('}'))
        || (value.starts_with("{%") && value.contains([' ', '}']))
        || (value.starts_with("ref+") && value.contains("://"))
        || has_lookup_tag(value)
}

fn has_lookup_tag(value: &str) -> bool {
    let Some((tag, _)) = value.strip_prefix('!').and_then(|rest| rest.split_once(' ')) else {
        return false;
    };
    let tag = tag.to_ascii_lowercase();
    is_made_of_words(&tag) && LOOKUP_TAGS.split(' ').any(|part| tag.contains(part))
}

/// Returns the name in `$name`, in the YAML alias `*name`, or in Concourse's `((name))`.
pub(super) fn variable_name(value: &str) -> Option<&str> {
    value
        .strip_prefix(['$', '*'])
        .or_else(|| value.strip_prefix("((")?.strip_suffix("))"))
}

/// Returns `true` if `value` reads like the name of a variable or a key file. A chosen password could, too.
pub(super) fn names_variable_or_file(value: &str) -> bool {
    if let Some(name) = variable_name(value) {
        return name.contains(['_', '.', '-']) && is_made_of_words(name);
    }
    value
        .rsplit_once('.')
        .is_some_and(|(stem, extension)| is_among(KEY_FILE_EXTENSIONS, extension) && is_made_of_words(stem))
}

/// Returns `true` if `value` reads like the name of a Kubernetes Secret, in a setting whose name has these `words`.
pub(super) fn names_secret(words: &[String], value: &str) -> bool {
    let has_any = |list: &str| words.iter().rev().take(4).any(|word| is_among(list, word));
    let has_suffix = value
        .rsplit_once('-')
        .is_some_and(|(_, last)| is_among(OBJECT_SUFFIXES, last));
    has_any("secret credentials")
        && (has_any(OBJECT_QUALIFIERS) || has_suffix)
        && !value.contains(char::is_uppercase)
        && (value.contains('-') || !value.contains(char::is_numeric))
        && is_made_of_words(value)
}

/// Tells a name such as `oauth2.clientSecret` or `S3_KEY` from random text.
fn is_made_of_words(name: &str) -> bool {
    name.split(['-', '_', '.', ':', '/']).all(is_word)
}

fn is_word(word: &str) -> bool {
    let digits = word.bytes().filter(u8::is_ascii_digit).count();
    let capitals = word.bytes().filter(u8::is_ascii_uppercase).count();
    let has_readable_case = capitals * 3 <= word.len() || capitals + digits == word.len();
    digits <= 1 && has_readable_case && word.bytes().all(|byte| byte.is_ascii_alphanumeric())
}
