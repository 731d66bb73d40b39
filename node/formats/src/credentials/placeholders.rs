//! Tells example values and user-interface labels from the credentials that their names suggest.

use super::references::is_among;

/// Words that ask the reader to fill in a value.
const MARKERS: &str = "change changeit changeme changethis dummy example fake fixme here insert placeholder redacted \
    replace replaceme sample tbd todo unset xxx your";
/// Words for a credential. A value that ends with one describes a credential instead of being one.
const NOUNS: &str = "apikey credentials key pass passphrase passwd pw pwd secretkey";
const NOUN_SUFFIXES: &str = "password secret token adgangskode contraseña hasło heslo jelszó kennwort lösenord \
    palavra-passe parola passord passwort salasana senha wachtwoord şifre";
/// Starts of the location of a credential.
const LOCATIONS: [&str; 10] = [
    "./",
    "../",
    "~/",
    "classpath:",
    "file:",
    "arn:aws:",
    "op://",
    "@microsoft.keyvault(",
    "@microsoft.appconfiguration(",
    "{\"uri\"",
];
const TEMPLATE_MARKS: [(&str, &str); 4] = [("[", "]"), ("{", "}"), ("@", "@"), ("__", "__")];

/// Returns `true` if `value` stands in for a credential.
///
/// It does if it is redacted (`xxxxx`), is an example key of AWS, or is a location (`file:key`). Otherwise it must
/// consist of readable words, and either ask to be filled in (`change-me`), describe a credential (`db-password`), or
/// be a template's variable (`__NAME__`).
pub(super) fn is_placeholder(value: &str) -> bool {
    let lower = value.trim().to_lowercase();
    let is_mostly_marks = lower.matches(['x', '*', '.']).count() * 2 >= lower.len();
    let is_redacted = ["xxxxx", "***", "...", "…"]
        .iter()
        .any(|run| lower.ends_with(run) || (is_mostly_marks && lower.contains(run)));
    // AWS ends the keys in its documentation like this.
    let is_example = value.trim_end_matches("KEY").ends_with("EXAMPLE");
    if is_redacted || is_example || LOCATIONS.iter().any(|start| lower.starts_with(start)) {
        return true;
    }
    let words = split_words(value);
    // Random text splits into many short words, and a chosen password mostly has a digit or a symbol.
    let is_readable = words.len() * 3 <= value.len();
    let digits = value.matches(|it: char| it.is_ascii_digit()).count();
    let has_separator = value.contains([' ', '-', '_', '.']);
    let is_phrase = digits == 0 || (digits <= 3 && has_separator && words.len() >= 3);
    let is_plain = |text: &str| text.chars().all(|it| it.is_alphabetic() || " _-.:".contains(it));
    let mut templates = TEMPLATE_MARKS
        .iter()
        .filter_map(|(open, close)| lower.strip_prefix(open)?.strip_suffix(close));
    let is_described = words.last().is_some_and(|last| is_among(NOUNS, last))
        || NOUN_SUFFIXES
            .split(' ')
            .any(|noun| lower.trim_end_matches(':').ends_with(noun));
    is_readable
        && ((is_phrase && words.iter().any(|word| is_among(MARKERS, word)))
            || (is_plain(&lower) && is_described && (has_separator || words.len() <= 2))
            || templates.any(is_plain))
}

/// Returns `true` if `value` reads like a sentence or a caption. Lower-case words alone could be a passphrase.
pub(super) fn is_label(value: &str) -> bool {
    let is_random = |word: &str| {
        let has_digit = word.contains(|it: char| it.is_ascii_digit());
        let has_inner_capital = word
            .as_bytes()
            .array_windows()
            .any(|[one, next]| one.is_ascii_lowercase() && next.is_ascii_uppercase());
        word.len() > 5 && (has_digit || has_inner_capital)
    };
    let first_letter = value.chars().find(|it| it.is_alphabetic());
    let is_sentence =
        value.trim().contains(' ') && (first_letter.is_some_and(char::is_uppercase) || value.ends_with(['.', '?']));
    let is_other_script = value.chars().filter(|it| !it.is_ascii()).count() * 2 > value.chars().count();
    let ends_in_digit = value
        .trim_end_matches(|it: char| it.is_ascii_punctuation())
        .ends_with(|it: char| it.is_ascii_digit());
    (is_sentence || is_other_script)
        && !ends_in_digit
        && !value.split(|it: char| !it.is_ascii_alphanumeric()).any(is_random)
}

/// Splits `DB_PASSWORD`, `db.password` or `dbPassword` into lower-case words.
pub(super) fn split_words(name: &str) -> Vec<String> {
    let (mut words, mut previous) = (Vec::<String>::new(), ' ');
    for character in name.chars() {
        if character.is_ascii_alphabetic() {
            let continues_word =
                previous.is_ascii_alphabetic() && !(previous.is_lowercase() && character.is_uppercase());
            match words.last_mut().filter(|_| continues_word) {
                Some(word) => word.push(character.to_ascii_lowercase()),
                None => words.push(character.to_ascii_lowercase().to_string()),
            }
        }
        previous = character;
    }
    words
}
