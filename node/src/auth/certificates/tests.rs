//! Tests of client certificate authentication.

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa, KeyPair,
    KeyUsagePurpose, SanType,
};

use super::*;
use crate::time::now;

pub(crate) type Authority = CertifiedIssuer<'static, KeyPair>;

pub(crate) fn authority() -> Authority {
    let mut params = CertificateParams::new(Vec::<String>::new()).expect("default parameters");
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
    let key = KeyPair::generate().expect("a key can be made");
    CertifiedIssuer::self_signed(params, key).expect("the CA can sign itself")
}

fn user_params(name: &str, organisations: &[&str]) -> CertificateParams {
    let mut params = CertificateParams::new(Vec::<String>::new()).expect("default parameters");
    params.distinguished_name = rcgen::DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    for organisation in organisations {
        params.distinguished_name.push(DnType::OrganizationName, *organisation);
    }
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
    params
}

fn signed_chain(params: &CertificateParams, authority: &Authority) -> CertificateChain {
    let key = KeyPair::generate().expect("a key can be made");
    let certificate = params.signed_by(&key, authority).expect("the CA can sign");
    Arc::new([certificate.der().clone()])
}

fn client_ca_trusting(authority: &Authority) -> ClientCa {
    let client_ca = ClientCa::default();
    client_ca.set_roots(Some(&authority.pem()));
    client_ca
}

#[test]
fn trusted_certificate_yields_user_and_groups() {
    let authority = authority();
    let chain = signed_chain(&user_params("ada", &["team-a"]), &authority);
    let client_ca = client_ca_trusting(&authority);
    let verified = client_ca.authenticate(&chain, now()).expect("a valid certificate");
    assert_eq!(verified.login.principal.to_string(), "user:mtls/ada");
    let groups: Vec<_> = verified.login.groups.iter().map(ToString::to_string).collect();
    assert_eq!(groups, ["group:mtls/team-a"]);
    assert!(verified.expires_at > now());
}

#[test]
fn invalid_or_non_user_certificate_is_rejected() {
    let (authority, foreign) = (authority(), self::authority());
    let client_ca = client_ca_trusting(&authority);
    let assert_rejected = |what: &str, chain: CertificateChain| {
        let error = client_ca.authenticate(&chain, now()).expect_err(what);
        assert_ne!(error, ClientCertificateError::NotConfigured, "{what}");
    };
    assert_rejected("of a foreign CA", signed_chain(&user_params("ada", &[]), &foreign));
    let mut old = user_params("ada", &[]);
    old.not_before = rcgen::date_time_ymd(2001, 1, 1);
    old.not_after = rcgen::date_time_ymd(2002, 1, 1);
    assert_rejected("expired", signed_chain(&old, &authority));
    let mut early = user_params("ada", &[]);
    early.not_before = rcgen::date_time_ymd(4000, 1, 1);
    assert_rejected("not valid yet", signed_chain(&early, &authority));
    let mut server = user_params("ada", &[]);
    server.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    assert_rejected("for servers", signed_chain(&server, &authority));
    for name in ["", "a\nb", "a".repeat(257).as_str()] {
        assert_rejected(name, signed_chain(&user_params(name, &[]), &authority));
    }
    let mut nameless = user_params("ada", &[]);
    nameless.distinguished_name = rcgen::DistinguishedName::new();
    assert_rejected("without a name", signed_chain(&nameless, &authority));
    let mut operator = user_params("ada", &[]);
    let uri = "spiffe://confman.io/some-cluster/courier".try_into().expect("ASCII");
    operator.subject_alt_names = vec![SanType::URI(uri)];
    assert_rejected("of a cluster component", signed_chain(&operator, &authority));
    assert_rejected("malformed", Arc::new([CertificateDer::from(vec![0; 64])]));
    assert_rejected("empty chain", Arc::new([]));
}

#[test]
fn certificates_are_rejected_without_client_ca() {
    let authority = authority();
    let chain = signed_chain(&user_params("ada", &[]), &authority);
    let client_ca = ClientCa::default();
    let error = || client_ca.authenticate(&chain, now()).err();
    assert_eq!(error(), Some(ClientCertificateError::NotConfigured));
    client_ca.set_roots(Some(&authority.pem()));
    assert_eq!(error(), None);
    client_ca.set_roots(None);
    assert_eq!(error(), Some(ClientCertificateError::NotConfigured));
}
