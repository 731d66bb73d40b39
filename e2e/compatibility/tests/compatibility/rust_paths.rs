//! Every public Rust path of every release, as `e2e/scripts/rust-paths` prints them. This module only has to compile.
#![expect(unused_imports, reason = "an import that resolves is the check")]

/// Imports each name of each module.
macro_rules! resolve {
    ($($($module:ident)::+ [$($name:ident)*])*) => {
        $(const _: () = {
            use $($module)::+ as module;
            $(use module::$name as _;)*
        };)*
    };
}

// Release 0.1.0.
resolve! {
    confman_api [access causes digest ids loosening namespace principal stamp value]
    confman_api::api_keys [ApiKeyView IssueKeyBody KeyIssuedView]
    confman_api::audit [AuditAction AuditActorSchema AuditBegin AuditChangeSchema AuditEnd AuditEventSchema
        AuditEventView AuditHeadView AuditLine AuditResourceSchema AuditVerifyView AuditWorkflowSchema BrokenView Chain
        ChainError]
    confman_api::client [AuditExport AuditOrder AuditQuery BuildError Client ClientError ClientOptions CourierClient
        CourierOptions Credential Governed KeyFilter NewValue Precondition Represented RequestFilter RolledBack Waited
        WaitedChange Watch WatchOptions Watched]
    confman_api::cluster [BackupView BackupsView ClusterMemberView ClusterStatusView DiskView LeaderView
        MemberReportView MembershipBody MembershipState MembershipView SnapshotView StampKeySchema StampKeysView
        TransferBody]
    confman_api::config [ConfigValueView KeyView MetaPatch PositionView WrittenView render]
    confman_api::diff [BinaryView DiffEntryView DiffView]
    confman_api::draft [DraftView DraftWrittenView]
    confman_api::effective [EffectiveValueView]
    confman_api::history [VersionDiffView VersionView is_hidden]
    confman_api::internal [BackupStatus Claim ClusterGovernance ClusterStanding ConfigNamespace Decision
        DeclareNamespace Delegations FailedBackup GovernCluster Governance Identity Initialise Items MemberRole
        MemberStatus NamespaceSettings NodeStatus Operation Outcome PublishRequest PublishRequestView Recorded
        RegisterStampKey Rejection ReleaseNamespace RequestObject RequestPage RequestReference RequestSpec RequestState
        ReviewOf ReviewRequest StampKey Step StepKind Subject SubmitRequest WithdrawCause WithdrawRequest glob_matches]
    confman_api::limits [Limit table]
    confman_api::listing [Page Pagination Paging]
    confman_api::namespaces [CreateNamespaceBody NamespaceView NamespaceWrittenView PendingView RolesView
        SchemaBindingView WorkflowView]
    confman_api::namespaces::settings [ChannelsSchema GovernanceSchema HistoryRetentionSchema NamespaceSettingsSchema
        RolesSchema SchemaBindingSchema SchemaReferenceSchema WebhookTargetSchema WorkflowSchema]
    confman_api::openapi [document]
    confman_api::problem [PROBLEM_JSON Problem]
    confman_api::projection [FailingWebhook NamespaceStanding PendingGovernance Projection ProjectionFormat
        ProjectionQuery]
    confman_api::publish_request [DecisionBody NamedRollbackBody ObjectView OpenRequestBody PublishRequestItem
        PublishRequestView ReviewView RollbackBody StepView]
    confman_api::reading [Consistency Representation ViewRepresentation]
    confman_api::routes [Access Method Parameter Port Route]
    confman_api::schema [BrokenRequestView SchemaReport SchemaView SchemaWrittenView]
    confman_api::watch [AuditAction CLOSED ChangeKind ChangeView ChangedRequest ClosedReason ClosedView EVENT_STREAM
        READY RESET ReadyView ResetReason ResetView]
    confman_api::webhook [Network Reach SecretSource TargetName WebhookError WebhookEvent WebhookFormat WebhookHeaders
        WebhookHost WebhookStatusView WebhookTarget WebhookUrl WebhooksView classify]
    confman_api::whoami [CredentialKind HealthView RoleView WhoamiView]
    confman_api::yaml [of_json]
    confman_core []
    confman_core::access [Action Role allows]
    confman_core::api_key [ApiKeyError ApiKeyRecord KeyScope KeyState]
    confman_core::apply [apply]
    confman_core::audit [AuditAction AuditActor AuditChange AuditEvent AuditHead AuditResource AuditStub AuditWorkflow
        Chain ChainError verify]
    confman_core::causes [with_causes]
    confman_core::cluster [ClusterGovernance ClusterRecord FIRST_VERSION Recovery RecoveryCause StampKey]
    confman_core::delegation [Delegations]
    confman_core::diff [Diff DiffContent DiffEntry DiffOp MAX_ENTRIES MAX_POINTER_BYTES diff]
    confman_core::digest [Content Digest DigestError GovernanceContent canonical_json canonical_json_text content_digest
        governance_digest governance_digest_with spec_digest value_digest]
    confman_core::effective [EffectiveKey EffectiveKeys OwnKey seen]
    confman_core::entry [ConfigEntry Draft EntryMeta Version VersionHead]
    confman_core::idempotency [Idempotency IdempotencyKey IdempotencyKeyError IdempotencyRecord body_digest fingerprint
        key_digest]
    confman_core::identity [ANONYMOUS_REALM CERTIFICATE_REALM HumanPatterns Identity IdentityError Issuer IssuerKeys
        IssuerSubjects SigningAlgorithm glob_matches]
    confman_core::ids [ClusterId ConfigKey IdError LogPosition NamespacePath RequestId Timestamp]
    confman_core::json [Json JsonNode MAX_DEPTH Member NotJson pointer_token]
    confman_core::loosening [Loosening]
    confman_core::memory [MemoryState]
    confman_core::namespace [Channel Channels Claim ConfigNamespace Governance HistoryRetention NamespaceSettings
        PublishMode RoleAssignments RollbackMode SchemaBinding SchemaReference Workflow each effective_channels
        effective_retention effective_workflow inherited may schema_lineage strongest_role]
    confman_core::outcome [Applied Outcome Rejection]
    confman_core::planted [Mistake]
    confman_core::principal [Actor KUBERNETES_REALM Principal PrincipalKind SubjectError]
    confman_core::proposal [AddStampKey AuthenticatedReview Checkpoint Command CompareReplicas DeclareNamespace
        DeleteDraft DeleteEntry DeleteNamespace DescribeEntry GovernCluster InitialiseCluster IssueApiKey NoteRotation
        OpenRequest Precondition Proposal PutDraft PutEntry PutNamespace PutSchema RaiseClusterVersion RecordDelivery
        RecoverCluster RegisterStampKey ReleaseNamespace Review ReviewRequest RevokeApiKey RollBackEntry SetIdentity
        SubmitRequest WithdrawCause WithdrawRequest]
    confman_core::publish_request [ClusterChange Decision GovernanceChange Operation PublishRequest RequestObject
        RequestSpec RequestState SettingsChange Step StepKind Subject]
    confman_core::reviewers [Approvals approvals eligible_subjects required_approvals review_action waits_for]
    confman_core::schema [KeyRules MAX_ALLOWED_VALUES MAX_COMPILED_PATTERN_BYTES MAX_DESCRIPTION_BYTES MAX_PATTERNS
        MAX_PATTERN_BYTES MAX_ROTATION_DAYS MAX_SCHEMA_BYTES MAX_SCHEMA_DEPTH MAX_SUBSCHEMAS MAX_VIOLATIONS
        MAX_VIOLATION_TEXT_BYTES TOO_MANY Violation]
    confman_core::stamp [GovernanceStatement RequesterStatement ReviewStatement Signed StampError StampKeyStatement
        StampedUser Statement stamp_digest base64_bytes]
    confman_core::state [Change Occupant StateView StoredSchema]
    confman_core::value [ConfigValue Protection ValueError ValueType]
    confman_core::verdict [Verdict]
    confman_core::webhook [Delivery DeliveryResult DeliveryState FailureCause Network NotANetwork Reach SecretSource
        TargetHealth TargetName TargetState WebhookError WebhookEvent WebhookFormat WebhookHeaders WebhookHost
        WebhookTarget WebhookUrl classify deliveries_for]
    confman_crds [Affinity Auth Backup BackupPlace Channel ClusterRef ConfigNamespace ConfigNamespaceSpec
        ConfigNamespaceStatus ConfmanCluster ConfmanClusterSpec ConfmanClusterStatus Defaults Delegation DeletionPolicy
        DraftRef GOVERNANCE_STAMP HistoryRetention Humans Identity Issuer IssuerRef IssuerSubjects LabelRequirement
        LabelSelector Member NamespaceRef NodeAffinity NodeLimits NodeRequirement NodeSelector NodeTerm ObjectMetadata
        Observability PROJECTION PROJECTION_DIGEST PROJECTION_OF PROJECTION_REVISION PendingGovernance Placement
        PodAffinity PodTerm PreferredNode PreferredPods Projection ProjectionFormat PublishMode PublishRequest
        PublishRequestSpec PublishRequestStatus RaftSettings RecordedStep RefusedReview RequestedBy Requests Resources
        RestoreFrom Review ReviewStamp Roles RollbackMode STAMP_AGAIN Schema SchemaConfigMapRef SchemaReference
        SecretRef Storage Tls TlsMode Toleration TopologySpreadConstraint Tracing Violation VolumeDeletionPolicy Volumes
        Webhook WebhookEvent WebhookFormat WebhookSecretRef WebhookSettings Workflow]
    confman_crds::manifest [Manifest ManifestError all definitions]
    confman_e2e []
    confman_e2e::audit [Anchor Objection Report verify]
    confman_e2e::certificates [Authority Leaf]
    confman_e2e::chaos []
    confman_e2e::chaos::call [Answered Known call clock_error get post repeated request stream]
    confman_e2e::chaos::clients [Clients]
    confman_e2e::chaos::cluster [Cluster PATIENCE Starts eventually]
    confman_e2e::chaos::companion [Companion]
    confman_e2e::chaos::enclosure [enter is_inside]
    confman_e2e::chaos::fault [Count Kind Tally]
    confman_e2e::chaos::gaps [Span render]
    confman_e2e::chaos::history [Action Live Operation Outcome Recorder by_key]
    confman_e2e::chaos::mistakes [hunt notice]
    confman_e2e::chaos::monitor [Monitor]
    confman_e2e::chaos::nemesis [Nemesis]
    confman_e2e::chaos::network [Cut Network address between]
    confman_e2e::chaos::oracle [Broken Change Judgement Record Violation judge]
    confman_e2e::chaos::publishers [NAMESPACE Publishers]
    confman_e2e::chaos::random [Random]
    confman_e2e::chaos::record [read]
    confman_e2e::chaos::replicas [Replica read]
    confman_e2e::chaos::run [Plan Report run]
    confman_e2e::chaos::tracer [Tracer]
    confman_e2e::chaos::volume [Volume]
    confman_e2e::chaos::watchers [Heard Watchers check]
    confman_e2e::console [Console Look seconds]
    confman_e2e::helm [CONFMAN Helm KINDS]
    confman_e2e::images [IMAGES Image Replacement copy pushed subject tagged]
    confman_e2e::kubectl [Identity Kubectl condition is_true text_at]
    confman_e2e::kubernetes [Kubernetes Origin]
    confman_e2e::large_state [Found measure]
    confman_e2e::load [Work key value]
    confman_e2e::load::bare [serve start]
    confman_e2e::load::compare [Findings Load STALE_READS System TASKS Target Task largest]
    confman_e2e::load::drive [Client Measured Plan drive]
    confman_e2e::load::etcd [CONNECTIONS EtcdClient LocalEtcd default_program]
    confman_e2e::load::ground [REVIEWED WRITTEN lay]
    confman_e2e::load::growth [Grown Growth measure]
    confman_e2e::load::http [Calls ConfmanClient Connection Operation check connect]
    confman_e2e::load::http2 [SharedConnection SharingClient]
    confman_e2e::load::pages [Measured measure]
    confman_e2e::load::people [AUTHOR People REVIEWER]
    confman_e2e::load::plot [Line chart]
    confman_e2e::load::publish [PublishClient]
    confman_e2e::load::report [BARE CONFMAN CONFMAN_HTTP2 ETCD Memory Report Row table write]
    confman_e2e::load::watches [Measured measure]
    confman_e2e::nodes [LocalNodes Options]
    confman_e2e::processes [Process Resident beside_this_program free_ports memory_of own_processor_time]
    confman_e2e::story [APPROVER CLUSTER CONFIG_NAMESPACE INSTALL KEY LIFECYCLE NAMESPACE PATH PLACE READER_KEY
        REQUESTER STORY SYSTEM Stage Step begin change_while_it_is_read epilogue loosen measure_approval_to_read median
        play quick_start]
    confman_e2e::story::shell [file open]
    confman_e2e::tidy [Finding TrackedFile expect_none repository_root tracked_files]
    confman_e2e::tidy::arrows [Metadata check]
    confman_e2e::tidy::links [check]
    confman_e2e::tidy::names [MOST_LINES check]
    confman_e2e::tidy::proofs [check]
    confman_e2e::tidy::reach [check roots_of_manifest]
    confman_e2e::tidy::scripts [check is_script]
    confman_e2e::tidy::words [check]
    confman_node []
    confman_node::applies [Applies]
    confman_node::args [Args AuditArgs AuditCommand BackupArgs BackupsArgs Command DEFAULT_COMPARE_INTERVAL
        DEFAULT_ROLLBACK_WINDOW DevArgs HealthcheckArgs IssueArgs KeysArgs KeysCommand LogArgs LogFormat NewClusterArgs
        RecoverArgs RestoreArgs RunArgs ServerArgs WebhookArgs default_disk_reserve_bytes default_login_failures]
    confman_node::audit [Anchor Finding Verified run verify]
    confman_node::auth []
    confman_node::auth::access [Namespaces lineage may strongest_role]
    confman_node::auth::api_keys [ApiKeys KeyError digest_of generate require_equal]
    confman_node::auth::authenticator [Authenticator LoginError]
    confman_node::auth::certificates [CertificateProblem Chain OptionalCertificate PeopleCa]
    confman_node::auth::claims [ClaimError Holder holder]
    confman_node::auth::credential [Credential CredentialError]
    confman_node::auth::directory [Directory StateDirectory]
    confman_node::auth::issuers [Issuers TokenError]
    confman_node::auth::jws [JwsError KeySet KeySetError Token]
    confman_node::auth::key_form [RANDOM_BYTES is_well_formed]
    confman_node::auth::known [Known]
    confman_node::auth::last_used [LastUsed]
    confman_node::auth::service_accounts [ServiceAccounts trust]
    confman_node::auth::throttle [Throttle Throttled Try]
    confman_node::backup [BackupManifest BackupOptions Backups Destination DestinationError FileRecord TakeError all]
    confman_node::backup::fetch [FetchError Fetched Wanted fetch find]
    confman_node::clock [Clock now]
    confman_node::dev [People run start]
    confman_node::healthcheck [run]
    confman_node::http [App SharedApp]
    confman_node::http::admin [change_membership status take_snapshot transfer_leader]
    confman_node::http::audit [read]
    confman_node::http::audit::verify [verify]
    confman_node::http::backups [list take]
    confman_node::http::body [expect_json invalid_value parse_json parse_value read read_json]
    confman_node::http::call [Call Caller PeerCertificates RemoteAddress bad_parameter not_found read_problem
        refuse_parameters storage_problem]
    confman_node::http::config [read write]
    confman_node::http::config::delete [delete]
    confman_node::http::config::meta [SUFFIX describe read]
    confman_node::http::cursor [decode decode_key encode foreign]
    confman_node::http::cursor::form [read write]
    confman_node::http::drafts [delete read write]
    confman_node::http::effective [read]
    confman_node::http::entrance [router]
    confman_node::http::health [alive description metrics ready]
    confman_node::http::history [read]
    confman_node::http::identity [read write]
    confman_node::http::internal [act begin_backup change_membership cluster_standing declare_namespace govern_cluster
        initialise namespaces publish_request publish_requests register_stamp_key release_namespace stamp_keys status
        submit transfer_leader]
    confman_node::http::keys [issue list revoke]
    confman_node::http::linger [Rest lend]
    confman_node::http::login [log_in]
    confman_node::http::named [Named Target]
    confman_node::http::namespaces [create delete list read write]
    confman_node::http::negotiate [etag expected_revision is_known precondition refuse_unsuited representation
        require_accepted view_representation]
    confman_node::http::poll [longest_wait wait]
    confman_node::http::projection [read standing]
    confman_node::http::publish_requests [read]
    confman_node::http::publish_requests::decide [decide]
    confman_node::http::publish_requests::list [read]
    confman_node::http::publish_requests::open [open]
    confman_node::http::render [Entry RenderError]
    confman_node::http::render::dotenv [name_of render]
    confman_node::http::render::properties [render]
    confman_node::http::reply [AGE DEPRECATED INDEX JSON ROTATION_DUE VERSION json mark_deprecated mark_rotation_due
        mark_secret mark_seen mark_tag mark_value not_modified problem unexpected with_body]
    confman_node::http::rollback [roll_back roll_back_named]
    confman_node::http::schemas [mark read write]
    confman_node::http::stamp_keys [add read]
    confman_node::http::target [KeyTarget behind key namespace request_id]
    confman_node::http::trace [Trace parse traceparent]
    confman_node::http::watch [follow open]
    confman_node::http::whoami [read]
    confman_node::http::work [Places Work]
    confman_node::http::write [Accepted Incoming answer begin check empty fresh pending propose written]
    confman_node::judge [Broken Judge JudgeError own_text]
    confman_node::keys [run]
    confman_node::logs [init]
    confman_node::metrics [CONTENT_TYPE Metrics Row]
    confman_node::node [Addresses ApiKeySource Node NodeOptions StartError]
    confman_node::propose [Answered Checks Origin ProposeError Proposer command_name]
    confman_node::raft [Pace Raft SettingsError config service]
    confman_node::raft::bootstrap [Bootstrap BootstrapOptions BootstrapParts propose_problem]
    confman_node::raft::call_error [CallError]
    confman_node::raft::channel [Connector PeerChannels without_brackets]
    confman_node::raft::comparison [Comparer run]
    confman_node::raft::forward [Forwarder]
    confman_node::raft::freshness [Freshness]
    confman_node::raft::handover [best_voter can_lead hand_over hand_over_to is_disk_behind when_disk_hangs
        when_snapshot_is_unreadable]
    confman_node::raft::leadership [follow is_member leader]
    confman_node::raft::membership [Changed Membership MembershipError]
    confman_node::raft::memory [Ballot Forgotten OwnMemory]
    confman_node::raft::network [Peer]
    confman_node::raft::peers [Client Health MemberClients Peers]
    confman_node::raft::report [Reporter]
    confman_node::raft::senders [Senders]
    confman_node::raft::server [PeerService]
    confman_node::raft::settings [Pace SettingsError config]
    confman_node::raft::snapshots [SnapshotOptions run]
    confman_node::raft::status [is_left_behind_by_its_disk node_status not_ready]
    confman_node::raft::upgrade [run]
    confman_node::raft::wire [CallHeaders CheckHeaders ForwardAnswer ForwardFailure ForwardItem ForwardRequest
        ForwardResponse Frame HelloRequest HelloResponse MAX_FRAME_BYTES MemberReport MembershipAsk MembershipRequest
        MembershipResponse MembershipState PROTOCOL SnapshotFilesThere Speaker sender]
    confman_node::read [ReadError Reader Seen]
    confman_node::recover [list recover restore]
    confman_node::room [Room]
    confman_node::rotation [Rotation]
    confman_node::run [Fault block_on exit_code run]
    confman_node::schema [Breakage CompiledSchema Defect Form Held Holding NamespaceObject OpenChange RequestBreakage
        SchemaCache SchemaError]
    confman_node::secrets [KeysError Place SecretError Secrets]
    confman_node::serve [Listener bind serve]
    confman_node::serve::connections [Connection]
    confman_node::shares [Share Shares]
    confman_node::spans [Exporter Ids Span SpansError start]
    confman_node::tls [Holder Live NodeCertificate PublicCertificate TlsError TlsFolder is_for_host refusal]
    confman_node::watch [Change Feed Filter Interest Keys Kinds Listener Place Refused Start Step Watcher
        parse_position]
    confman_node::webhooks [Options Service]
    confman_node::webhooks::address [AddressRules]
    confman_node::webhooks::lanes [Lanes MAX_AT_ONCE MAX_PER_NAMESPACE Target target_of]
    confman_node::webhooks::outbox [Outbox OutboxError Pending]
    confman_node::webhooks::payload [EventFacts]
    confman_node::webhooks::resolve [Names SystemNames]
    confman_node::webhooks::secret [MAX_FILE_BYTES MAX_KEYS SecretError Secrets]
    confman_node::webhooks::send [ATTEMPT CONNECT Message Sender trusted_roots]
    confman_node::webhooks::status [webhooks_view]
    confman_operator []
    confman_operator::admission [Admission Answer Denied Listeners Lookup Metrics Review ServingCertificate Signer
        UserInfo operate run serve]
    confman_operator::allowance [Allowance]
    confman_operator::answers [Answers Holding objections_first refused whether_it_counts]
    confman_operator::args [AdmissionArgs Args CheckArgs Command RunArgs print_crds]
    confman_operator::backoff [Backoffs QUIET_FAILURES]
    confman_operator::check [Finding check run]
    confman_operator::conditions [Wanted is_true merge now ready reconciling stalled]
    confman_operator::config_namespace [control controller]
    confman_operator::confman_cluster [control controller]
    confman_operator::confman_cluster::applied [Applied]
    confman_operator::confman_cluster::certificates [Authority CertificateError Leaf]
    confman_operator::confman_cluster::governance []
    confman_operator::confman_cluster::names [Names cluster_id is_config_map_of_a_cluster]
    confman_operator::confman_cluster::silence [Silences]
    confman_operator::context [CLUSTER_HOST Context Error FIELD_MANAGER Happened PROJECTOR SECRET_READER Shared
        calling_client cut how_to_bind is_forbidden is_outage let_in with_causes]
    confman_operator::courier [CA CERTIFICATE CourierError Couriers Elsewhere INTERNAL_PORT KEY NodeAddress PEER_PORT
        nodes_of parse_elsewhere]
    confman_operator::debug [Looks router]
    confman_operator::expiry [remove]
    confman_operator::follow [Bells run]
    confman_operator::governance [advised how_to_agree how_to_stamp_again is_cut relay shown]
    confman_operator::guards [Guards NOT_ENFORCED]
    confman_operator::hex [encode]
    confman_operator::known [Known]
    confman_operator::lease [LeaseLock NAME]
    confman_operator::logs [init]
    confman_operator::metrics [CONTENT_TYPE Exposition Kind Metrics Standing]
    confman_operator::observe_port [serve serve_until_left]
    confman_operator::printable [printable]
    confman_operator::publish_request [control controller]
    confman_operator::publish_request::changes [is_cut whole]
    confman_operator::publish_request::news [News]
    confman_operator::publish_request::settled [Settled]
    confman_operator::publish_request::turns [Turns]
    confman_operator::reach [CLUSTER_UNAVAILABLE Reach Verdict cluster name verdict]
    confman_operator::remembered [Forget Remembered]
    confman_operator::report [status status_since]
    confman_operator::run [operate run stop_on_signal]
    confman_operator::seen [SeenReference SeenRequest SeenSpec SeenStatus SeenStep]
    confman_operator::service_accounts [TokenIssuer TokenIssuers]
    confman_operator::stamp_keys [NAME PUBLIC_ENTRY StampKeysError VOUCHERS_ENTRY current_key to_learn]
    confman_operator::sweep [run]
    confman_operator::translate [FieldError MAX_DEPTH check_depth cluster_governance decision defaults depth
        governance_digest path request_spec requested_by requester_stamp review_stamp schema_in_config_map secret_file
        settings signed_review subjects workflow]
    confman_operator::watches [Pause client config]
    confman_sim [settings]
    confman_sim::clients [Client]
    confman_sim::cluster [Cluster Process]
    confman_sim::faults [FAULTS Faults mend]
    confman_sim::invariants [Ending Invariant Violation every_invariant]
    confman_sim::network [Links Lost Network Peer Route]
    confman_sim::planted [Mistake]
    confman_sim::reader [Freshness Place Read read]
    confman_sim::record [AppliedEntry Event Record]
    confman_sim::run [Options Report play run]
    confman_sim::runtime [Elapsed Instant JoinError JoinHandle Owner Panicked Runtime Sleep Stalled Timeout WORLD kill
        new_owner now pause random resume run sleep spawn spawn_for take_panics timeout]
    confman_sim::state [SnapshotBuilder StateMachine StoredState Visible]
    confman_sim::types [Answer Entry LogId Member NodeId Proposed Raft Snapshot SnapshotMeta StoredMembership Verdict
        Vote position_of]
    confman_sim::upkeep []
    confman_sim::volume [Log Lost Volume]
    confman_sim::writer [Attempt propose]
    confman_sim::settings [Pace SettingsError config]
    confman_store [Answer ApplyObserver ApplyStep AuditPosition AuditRange CodecError EncodedProposal FaultHandle
        GenerationError Identity IdentityError IdentityFile LiveRange LogError LogStore Member NamespaceMap NewCluster
        OpenError OpenLogError Options Order Page ReadError RebuildError Rebuilt ReplayError ReplicaHash RequestRange
        Restore Room SnapshotChunk SnapshotChunks SnapshotDir SnapshotError SnapshotFile SnapshotInbox SnapshotManifest
        SnapshotReceiver SnapshotRows SnapshotView StateMachine StateReader StorageFault Store StoreStats Take
        TypeConfig Verdict View end_of_log open rebuild recover remove_set_aside set_aside]
    confman_store::backup [BackupError BackupSource Gathered read_entries]
    confman_store::codec [AppliedRow AppliedSpec ClaimedPath CodecError FORMAT FloorRecord HEADER_BYTES InlineLiveRow
        Kind LiveRow LiveRowHead NonceUse Record Revision SUPPORTED_CLUSTER_VERSION decode decode_slice encode]
    confman_store::codec::wire [AnswerBody AppendAnswerBody AppendRequestBody SnapshotChunkBody TransferRequestBody
        VoteRequestBody VoteResponseBody]
    confman_store::keys [API_KEYS API_KEYS_BY_HASH APPLIED APPLIED_SPECS AUDIT_EVENTS AUDIT_HEAD AUDIT_OF_SUBTREE CLAIMS
        CLUSTER COMMITTED CONTENT_REVISIONS DELIVERIES DRAFTS ENTRIES FORMAT Family IDEMPOTENCY IDEMPOTENCY_BY_END
        LAST_SCHEMAS LIVE LOG LOG_FORMAT META NAMESPACES NONCES OPEN_REQUESTS OPEN_REQUESTS_OF_SUBTREE PURGED REQUESTS
        REQUESTS_BY_STATE REQUESTS_OF_SUBTREE SCHEMAS STAMP_KEYS STATE_FORMAT TARGET_HEALTH VERSIONS VOTE api_key
        api_key_by_hash api_keys_by_hash applied_spec audit_event audit_in_subtree audit_of_subtree audit_position claim
        content_revision delivery draft drafts end_of_prefix ended_idempotency entries entry id_of_open_request
        idempotency idempotency_by_end last_schema live live_prefix log_entry log_index namespace nonce open_request
        open_requests request request_by_state request_of_subtree requests_by_state requests_of_subtree schema schemas
        stamp_key target_health version versions]
    confman_store::planted [Mistake is_planted]
    confman_store::snapshot [FILES MANIFEST SnapshotBuilder SnapshotChunk SnapshotChunks SnapshotDir SnapshotError
        SnapshotFile SnapshotInbox SnapshotManifest SnapshotReceiver]
    confman_store::types [Answer AppendRequest AppendResponse AppendResult CommittedLeaderId EncodedProposal Entry
        LeaderId LogId Member Membership NodeId Payload Snapshot SnapshotMeta StoredMembership TransferRequest Verdict
        Vote VoteRequest VoteResponse log_position]
}

// Added by release 0.2.0.
resolve! {
    confman_api [api_keys audit base64_bytes canonical_json change_set client cluster config cursor diff draft effective
        history internal key_form limits listen listing login namespaces openapi parse problem projection
        publish_request reading routes schema schema_text spring target text validation warning watch webhook whoami
        yaml]
    confman_api::access [Action Role allows]
    confman_api::base64_bytes [deserialize serialize]
    confman_api::canonical_json [canonical_json]
    confman_api::causes [with_causes]
    confman_api::change_set [ChangeSetBody KeyChangeBody KeyChangeView]
    confman_api::client [Login LoginKey LoginProvider RelayBody Session]
    confman_api::cursor [read write]
    confman_api::digest [Content Digest DigestError GovernanceContent canonical_json canonical_json_text content_digest
        governance_digest governance_digest_with spec_digest value_digest]
    confman_api::ids [ClusterId ConfigKey IdError LogPosition NamespacePath Period RequestId Timestamp]
    confman_api::internal [FailedRollout Preset RetireStampKey aws_session_user]
    confman_api::key_form [RANDOM_BYTES is_well_formed]
    confman_api::listen [bind]
    confman_api::login [LoginStatement LoginToken LoginTokenError PROBLEM_FIELD Proof RequestHead permits public_key]
    confman_api::loosening [Loosening]
    confman_api::namespace [Channel Channels Claim ConfigNamespace Freeze Governance HistoryRetention NamespaceSettings
        PublishMode RoleAssignments RollbackMode SOAK_LABEL SchemaBinding SchemaReference WarningMode Workflow each
        effective_channels effective_retention effective_workflow governance_digest governance_digest_with inherited may
        schema_lineage strongest_role]
    confman_api::namespaces [EffectiveSettingsView FreezeSettingView FreezeView settings]
    confman_api::namespaces::settings [FreezeSchema]
    confman_api::parse [ParseMessageView ParseOptionView ParsedView]
    confman_api::principal [Actor KUBERNETES_REALM Principal PrincipalKind SubjectError]
    confman_api::projection [CompareValues Compared FailedRollout OmittedKey Publication formats_label]
    confman_api::publish_request [Content GovernanceChange ImpactView KeyChange RefusalView RefusalsView Terms
        UndoneView WaitingView WarningSchema change_set_digest content_digest spec_digest]
    confman_api::schema_text [StoredTexts canonical_text is_exact_json referenced references]
    confman_api::spring [SpringEnvironment SpringPropertySource SpringTarget]
    confman_api::stamp [GovernanceStatement KeyRetirementStatement RequesterStatement ReviewStatement Signed StampError
        StampKeyStatement StampedUser Statement base64_bytes stamp_digest]
    confman_api::stamp::base64_bytes [deserialize serialize]
    confman_api::target [DIFF KeyTarget META behind key key_path namespace request_id suffixed_key suffixed_path]
    confman_api::text [is_invisible]
    confman_api::validation [parse_node_id validate]
    confman_api::value [ConfigValue Protection ValueError ValueType canonical_json_text value_digest]
    confman_api::warning [Warning]
    confman_api::watch [CHANGE_SET_END ChangeSetEndView]
    confman_api::yaml [with_block_scalars]
    confman_audit_verifier [Anchor Objection Report verify]
    confman_console [Login PREFIX Provider SampleUser accepts_gzip loopback_host redirect respond]
    confman_core [access api_key apply audit base64_bytes canonical_json causes cluster delegation diff digest effective
        entry hold idempotency identity ids json login loosening memory namespace outcome planted principal proposal
        publish_request reviewers schema schema_text stamp state text value verdict warning webhook]
    confman_core::apply [Applied decision_refusal dry_run]
    confman_core::base64_bytes [deserialize serialize]
    confman_core::canonical_json [canonical_json]
    confman_core::hold [Hold freeze_at]
    confman_core::identity [ConsoleClient NotAPerson Preset aws_session_user]
    confman_core::ids [Period]
    confman_core::login [LoginStatement LoginToken LoginTokenError PROBLEM_FIELD Proof RequestHead permits public_key]
    confman_core::namespace [Freeze SOAK_LABEL WarningMode governance_digest governance_digest_with]
    confman_core::proposal [FailedRollout PublishHeld RetireStampKey UndoRollout]
    confman_core::publish_request [Content GovernanceContent KeyChange KeyChangeRef KeyState RequestedChange Terms
        Undone change_set_digest content_digest spec_digest]
    confman_core::schema [MAX_REFERENCED_SCHEMAS MAX_SCHEMA_BYTES_V2 max_schema_bytes]
    confman_core::schema_text [StoredTexts canonical_text is_exact_json referenced references]
    confman_core::stamp [KeyRetirementStatement]
    confman_core::stamp::base64_bytes [deserialize serialize]
    confman_core::text [is_invisible]
    confman_core::value [canonical_json_text value_digest]
    confman_core::warning [Warning]
    confman_crds [CONFIG_SET_LABEL ConfigSet ConfigSetEdit ConfigSetRef ConfigSetSpec ConfigSetStatus ConfmanLogin
        ConfmanLoginSpec ConfmanLoginStatus ConsoleClient DELIVERED Delivery DeliveryState DotenvDialect EgressProxy
        Freeze IdentityPreset KeyChange KeyDiscovery LoginUser NetworkSettings RESUBMIT ROLLOUT_OPT_IN ROLLOUT_RESTART
        Rollout RolloutStage RolloutStatus StageStatus Undone Warning WarningMode WorkloadKind WorkloadRef
        WorkloadStatus manifest validate]
    confman_e2e [audit certificates chaos console harness helm images kubectl kubernetes large_state load nodes
        processes story tidy]
    confman_e2e::chaos [call clients cluster companion enclosure fault gaps history mistakes monitor nemesis network
        oracle publishers random record replicas run tracer volume watchers]
    confman_e2e::harness [certificates console helm http images kubectl kubernetes nodes people processes
        repository_root]
    confman_e2e::harness::certificates [Authority Leaf]
    confman_e2e::harness::console [Console Look seconds]
    confman_e2e::harness::helm [CONFMAN Helm KINDS RELEASED]
    confman_e2e::harness::http [Connection connect get]
    confman_e2e::harness::images [IMAGES Image Replacement copy pushed subject tagged]
    confman_e2e::harness::kubectl [Identity Kubectl condition is_true text_at]
    confman_e2e::harness::kubernetes [INSTALL Kubernetes NAMESPACE Origin SYSTEM]
    confman_e2e::harness::nodes [LocalNodes Options]
    confman_e2e::harness::people [AUTHOR People REVIEWER]
    confman_e2e::harness::processes [Process Resident beside_this_program free_ports ids_of memory_of
        own_processor_time]
    confman_e2e::helm [RELEASED]
    confman_e2e::kubernetes [INSTALL NAMESPACE SYSTEM]
    confman_e2e::load [bare change_sets compare drive etcd ground growth http http2 large_state memory pages people plot
        pods publish report scratch_folder views watches]
    confman_e2e::load::change_sets [Measured measure]
    confman_e2e::load::compare [WRITES]
    confman_e2e::load::large_state [Found measure]
    confman_e2e::load::memory [measure]
    confman_e2e::load::pods [follow start]
    confman_e2e::load::views [measure]
    confman_e2e::processes [ids_of]
    confman_e2e::story [ROLLOUTS play_released shell]
    confman_e2e::tidy [arrows imports links names proofs reach scripts words]
    confman_e2e::tidy::imports [cycles includes]
    confman_formats [DecodeError Decoded Entry Fix Flattening Format Imported JsonError Message Severity Source
        SyntaxError check_syntax decode export find_credential guess_charset import json_value limits options spring
        write]
    confman_formats::export [ExportError Values to_config_map to_consul to_document to_ini to_json to_toml]
    confman_formats::limits [ALIAS_BYTES DEPTH DOCUMENTS FILE_BYTES KEYS MESSAGES TOML_TABLES TOML_TOKENS VALUES]
    confman_formats::options [Arrays Booleans Credentials Duplicates Numbers Options Quotes separator]
    confman_formats::spring [Key Layer SpringError property_sources]
    confman_formats::write [Entry Layout RenderError Rendered dotenv files flat properties]
    confman_formats::write::dotenv [Dialect name_of render]
    confman_formats::write::files [render]
    confman_formats::write::properties [render]
    confman_node [applies args audit auth backup budget cli clock dev egress healthcheck http judge keys logs metrics
        net node propose raft read recover room rotation run schema secrets serve shares spans tasks telemetry time tls
        watch webhooks]
    confman_node::args [Anchor]
    confman_node::auth [access api_keys authenticator budget certificates claims credential directory issuers jws
        key_form known last_used service_accounts throttle]
    confman_node::auth::access [layers]
    confman_node::auth::budget [QueueFull]
    confman_node::auth::service_accounts [KeyDiscovery]
    confman_node::backup [fetch]
    confman_node::budget [MemoryBudget]
    confman_node::cli [args audit dev healthcheck keys recover run]
    confman_node::cli::args [Anchor Args AuditArgs AuditCommand BackupArgs BackupsArgs Command DEFAULT_COMPARE_INTERVAL
        DEFAULT_ROLLBACK_WINDOW DevArgs HealthcheckArgs IssueArgs KeysArgs KeysCommand LogArgs LogFormat NewClusterArgs
        RecoverArgs RestoreArgs RunArgs ServerArgs WebhookArgs default_disk_reserve_bytes default_login_failures]
    confman_node::cli::audit [Anchor Finding Verified run verify]
    confman_node::cli::dev [People run start]
    confman_node::cli::healthcheck [run]
    confman_node::cli::keys [run]
    confman_node::cli::recover [list recover restore]
    confman_node::cli::run [Fault block_on exit_code run]
    confman_node::egress [AGENT EgressError EgressProxy]
    confman_node::http [admin audit backups body call compare config console cursor drafts effective entrance extract
        health history identity internal keys linger login middleware named namespaces negotiate parse poll projection
        publish_requests render reply response rollback router routes schemas spring stamp_keys target trace watch
        whoami work write]
    confman_node::http::audit [verify]
    confman_node::http::body [parse_request read_request]
    confman_node::http::compare [compare]
    confman_node::http::config [delete meta]
    confman_node::http::console [SampleUsers]
    confman_node::http::cursor [form state_suffix]
    confman_node::http::extract [body call cursor named proof work]
    confman_node::http::extract::body [expect_json invalid_value parse_json parse_request parse_value read read_json
        read_request]
    confman_node::http::extract::call [Call Caller PeerCertificates RemoteAddress bad_parameter not_found read_problem
        refuse_parameters storage_problem]
    confman_node::http::extract::cursor [decode decode_key encode foreign form state_suffix]
    confman_node::http::extract::cursor::form [read write]
    confman_node::http::extract::named [Named Target]
    confman_node::http::extract::proof [check_body check_head problem]
    confman_node::http::extract::work [Places Work]
    confman_node::http::internal [retire_stamp_key]
    confman_node::http::middleware [login]
    confman_node::http::middleware::login [log_in]
    confman_node::http::parse [parse]
    confman_node::http::publish_requests [decide list open]
    confman_node::http::render [dotenv properties]
    confman_node::http::response [negotiate render reply view_cache]
    confman_node::http::response::negotiate [etag expected_revision is_known precondition refuse_unsuited representation
        require_accepted view_representation]
    confman_node::http::response::render [Entry RenderError dotenv properties]
    confman_node::http::response::render::dotenv [name_of render]
    confman_node::http::response::render::properties [render]
    confman_node::http::response::reply [AGE DEPRECATED INDEX JSON ROTATION_DUE VERSION json mark_deprecated
        mark_rotation_due mark_secret mark_seen mark_tag mark_value not_modified problem unexpected with_body]
    confman_node::http::response::view_cache [ViewCache]
    confman_node::http::router [router]
    confman_node::http::routes [admin audit backups compare config console drafts effective health history identity
        internal keys namespaces parse poll projection publish_requests rollback schemas spring stamp_keys watch whoami
        write]
    confman_node::http::routes::admin [change_membership status take_snapshot transfer_leader]
    confman_node::http::routes::audit [read verify]
    confman_node::http::routes::audit::verify [verify]
    confman_node::http::routes::backups [list take]
    confman_node::http::routes::compare [compare]
    confman_node::http::routes::config [delete meta read write]
    confman_node::http::routes::config::delete [delete]
    confman_node::http::routes::config::meta [SUFFIX describe read]
    confman_node::http::routes::console [SampleUsers]
    confman_node::http::routes::drafts [delete read write]
    confman_node::http::routes::effective [read]
    confman_node::http::routes::health [alive description metrics ready]
    confman_node::http::routes::history [read]
    confman_node::http::routes::identity [read write]
    confman_node::http::routes::internal [act begin_backup change_membership cluster_standing declare_namespace
        govern_cluster initialise namespaces publish_request publish_requests register_stamp_key release_namespace
        retire_stamp_key stamp_keys status submit transfer_leader]
    confman_node::http::routes::keys [issue list revoke]
    confman_node::http::routes::namespaces [create delete list read write]
    confman_node::http::routes::parse [parse]
    confman_node::http::routes::poll [longest_wait wait]
    confman_node::http::routes::projection [read standing]
    confman_node::http::routes::publish_requests [decide list open read]
    confman_node::http::routes::publish_requests::decide [decide]
    confman_node::http::routes::publish_requests::list [read]
    confman_node::http::routes::publish_requests::open [open]
    confman_node::http::routes::rollback [roll_back roll_back_named]
    confman_node::http::routes::schemas [mark read write]
    confman_node::http::routes::spring [read]
    confman_node::http::routes::stamp_keys [add read]
    confman_node::http::routes::watch [follow open]
    confman_node::http::routes::whoami [read]
    confman_node::http::routes::write [Accepted Incoming answer begin check empty fresh pending propose written]
    confman_node::http::spring [read]
    confman_node::http::target [DIFF META key_path suffixed_key suffixed_path]
    confman_node::judge [MayRead compile_with_references layout]
    confman_node::logs [LogFormat]
    confman_node::metrics [command_name]
    confman_node::net [linger proxies remote serve tls]
    confman_node::net::linger [Rest lend]
    confman_node::net::proxies [TrustedProxies]
    confman_node::net::remote [PeerCertificates RemoteAddress]
    confman_node::net::serve [Listener Windows bind connections serve]
    confman_node::net::serve::connections [Connection ConnectionLimits Parked]
    confman_node::net::tls [Holder Live NodeCertificate PublicCertificate TlsError TlsFolder is_for_host refusal]
    confman_node::raft [bootstrap call_error channel clock_skew comparison disk_space forward freshness handover
        leadership membership memory network peers propose read report senders server settings snapshots status upgrade
        validate wire]
    confman_node::raft::clock_skew [Clock now]
    confman_node::raft::disk_space [Room]
    confman_node::raft::propose [Answered Checks Origin ProposeError Proposer command_name]
    confman_node::raft::read [ReadError Reader Seen]
    confman_node::raft::validate [Broken Judge JudgeError MayRead compile_with_references layout own_text]
    confman_node::secrets [Voters]
    confman_node::serve [Windows connections]
    confman_node::serve::connections [ConnectionLimits Parked]
    confman_node::shares [Quota]
    confman_node::tasks [backup rotation watch webhooks]
    confman_node::tasks::backup [BackupManifest BackupOptions Backups Destination DestinationError FileRecord TakeError
        all fetch]
    confman_node::tasks::backup::fetch [FetchError Fetched Wanted fetch find]
    confman_node::tasks::rotation [Rotation]
    confman_node::tasks::watch [Change Feed Filter Interest Keys Kinds Listener Place Refused Start Step WatchLimits
        Watcher parse_position]
    confman_node::tasks::webhooks [Options Service address lanes outbox payload resolve secret send status]
    confman_node::tasks::webhooks::address [AddressRules local_ipv6_networks]
    confman_node::tasks::webhooks::lanes [Lanes MAX_AT_ONCE MAX_PER_NAMESPACE Target target_of]
    confman_node::tasks::webhooks::outbox [Outbox OutboxError Pending]
    confman_node::tasks::webhooks::payload [EventFacts]
    confman_node::tasks::webhooks::resolve [Names SystemNames]
    confman_node::tasks::webhooks::secret [MAX_FILE_BYTES MAX_KEYS SecretError Secrets]
    confman_node::tasks::webhooks::send [ATTEMPT CONNECT Message Sender trusted_roots]
    confman_node::tasks::webhooks::status [webhooks_view]
    confman_node::telemetry [applies logs metrics spans trace]
    confman_node::telemetry::applies [Applies]
    confman_node::telemetry::logs [LogFormat init]
    confman_node::telemetry::metrics [CONTENT_TYPE Metrics Row command_name]
    confman_node::telemetry::spans [Exporter Ids Span SpansError start]
    confman_node::telemetry::trace [Trace parse traceparent]
    confman_node::time [now]
    confman_node::watch [WatchLimits]
    confman_node::webhooks [address lanes outbox payload resolve secret send status]
    confman_node::webhooks::address [local_ipv6_networks]
    confman_operator [admission allowance answers args backoff certificates check cli conditions config_namespace
        confman_cluster context controllers courier debug error expiry follow governance guards hex known lease logs
        metrics names node_client observe_port printable publish_request reach remembered report run runtime seen
        service_accounts signing_api stamp_keys sweep tasks telemetry translate uid_map watches]
    confman_operator::admission [args]
    confman_operator::admission::args [AdmissionArgs]
    confman_operator::answers [is_younger]
    confman_operator::certificates [Authority CertificateError Leaf]
    confman_operator::check [run_with]
    confman_operator::cli [args check run]
    confman_operator::cli::args [Args CheckArgs Command print_crds]
    confman_operator::cli::check [Finding check run run_with]
    confman_operator::cli::run [operate run]
    confman_operator::confman_cluster [applied certificates governance names silence]
    confman_operator::confman_cluster::names [FIELD_MANAGER]
    confman_operator::context [ROLLOUT]
    confman_operator::controllers [cluster config_set governance namespace request]
    confman_operator::controllers::cluster [control controller governance]
    confman_operator::controllers::config_set [control controller]
    confman_operator::controllers::governance [advised how_to_agree how_to_stamp_again]
    confman_operator::controllers::namespace [control controller]
    confman_operator::controllers::request [control controller]
    confman_operator::error [CourierError Error is_forbidden is_outage with_causes]
    confman_operator::names [FIELD_MANAGER Names cluster_id is_config_map_of_a_cluster]
    confman_operator::node_client [answers courier verdict]
    confman_operator::node_client::answers [Answers Holding is_younger objections_first refused whether_it_counts]
    confman_operator::node_client::courier [CA CERTIFICATE Couriers Elsewhere INTERNAL_PORT KEY NodeAddress PEER_PORT
        nodes_of parse_elsewhere]
    confman_operator::node_client::verdict [Verdict name verdict]
    confman_operator::printable [cut]
    confman_operator::publish_request [changes news settled turns]
    confman_operator::publish_request::changes [all inverse text]
    confman_operator::runtime [admission_client args backoff caches conditions context debug guards lease patch
        rate_limit reach request_queue service_accounts signal watches]
    confman_operator::runtime::admission_client [AdmissionClient]
    confman_operator::runtime::args [DEFAULT_NODE_IMAGE RunArgs RunConfig]
    confman_operator::runtime::backoff [Backoffs QUIET_FAILURES]
    confman_operator::runtime::caches [applied config_set_summary reconciles request_summary revisions settled stores
        unreachable]
    confman_operator::runtime::caches::applied [Applied]
    confman_operator::runtime::caches::config_set_summary [ConfigSetSummary]
    confman_operator::runtime::caches::reconciles [Looks]
    confman_operator::runtime::caches::request_summary [ReferenceSummary RequestSummary SpecSummary StatusSummary
        StepSummary]
    confman_operator::runtime::caches::revisions [News]
    confman_operator::runtime::caches::settled [Settled]
    confman_operator::runtime::caches::stores [Stores]
    confman_operator::runtime::caches::unreachable [Silences]
    confman_operator::runtime::conditions [Wanted is_true merge now ready reconciling stalled]
    confman_operator::runtime::context [CLUSTER_HOST Context Happened PROJECTOR ROLLOUT SECRET_READER Shared
        calling_client how_to_bind let_in]
    confman_operator::runtime::debug [router]
    confman_operator::runtime::guards [Guards NOT_ENFORCED]
    confman_operator::runtime::lease [LeaseLock NAME]
    confman_operator::runtime::patch [status status_since]
    confman_operator::runtime::rate_limit [Allowance]
    confman_operator::runtime::reach [CLUSTER_UNAVAILABLE Reach cluster]
    confman_operator::runtime::request_queue [Turns]
    confman_operator::runtime::service_accounts [TokenIssuer TokenIssuers]
    confman_operator::runtime::signal [stop_on_signal]
    confman_operator::runtime::watches [Pause client config]
    confman_operator::signing_api [PATH SignRequest SignResponse]
    confman_operator::stamp_keys [RETIREMENTS_ENTRY]
    confman_operator::tasks [expiry follow sweep]
    confman_operator::tasks::expiry [remove]
    confman_operator::tasks::follow [Bells run]
    confman_operator::tasks::sweep [run]
    confman_operator::telemetry [logs metrics server]
    confman_operator::telemetry::logs [init]
    confman_operator::telemetry::metrics [CONTENT_TYPE Exposition Kind Metrics Standing]
    confman_operator::telemetry::server [serve serve_until_left]
    confman_operator::translate [admins_warning changes config_set has_large_number mac pending projection rollout terms
        text]
    confman_operator::translate::changes [all inverse is_cut text whole]
    confman_operator::translate::config_set [Written desired digest_of expired_schedule has_null overwritten pending
        request request_name written]
    confman_operator::translate::mac [governance_stamp mac_of signed_digest status_digests with_mac]
    confman_operator::translate::pending [accepted is_cut shown]
    confman_operator::translate::projection [format]
    confman_operator::translate::rollout [Stage soak_warning stages]
    confman_operator::translate::terms [FROZEN UNDONE check_allowed check_schedule check_undoable describe in_force
        of_request of_view undone]
    confman_operator::translate::text [cut printable]
    confman_operator::uid_map [Forget UidMap]
    confman_replication [NodeId leader membership progress read settings snapshot write]
    confman_replication::leader [Leader await_change retry_after]
    confman_replication::membership [Admission CHANGE_TIMEOUT Found INTERVAL QUORUM_WAIT Removal Replacement Seen Step
        View unchanged view]
    confman_replication::progress [has_quorum heard_ago matched_index]
    confman_replication::read [INDEX_TIMEOUT POLICY can_serve]
    confman_replication::settings [Pace SettingsError config]
    confman_replication::snapshot [install]
    confman_replication::write [Answered Attempt FORWARD_GRACE Forwarding Next ProposeError Retries Timeouts]
    confman_schema [Breakage CompiledSchema Defect Form Held Holding NamespaceObject OpenChange RequestBreakage
        SchemaCache SchemaError]
    confman_sim [clients cluster faults invariants model network planted reader record run runtime state types upkeep
        volume writer]
    confman_sim::cluster [network upkeep]
    confman_sim::cluster::network [Links Lost Network Peer Route]
    confman_sim::model [Answer AppliedEntry Entry Event Freshness LogId Member NodeId Place Proposed Read Snapshot
        SnapshotMeta StoredMembership StoredState Verdict Vote position_of]
    confman_sim::planted [plant]
    confman_sim::state [Raft]
    confman_sim::types [AppliedEntry Event Freshness Place Read StoredState]
    confman_store [backup codec keys planted snapshot types]
    confman_store::codec [wire]
    confman_store::types [TypeConfig]
    confman_tidy [Finding TrackedFile arrows expect_none imports links names proofs reach repository_root scripts
        tracked_files words]
    confman_tidy::arrows [Metadata check]
    confman_tidy::imports [cycles includes]
    confman_tidy::links [check]
    confman_tidy::names [MOST_LINES check]
    confman_tidy::proofs [check]
    confman_tidy::reach [check roots_of_manifest]
    confman_tidy::scripts [check is_script]
    confman_tidy::words [check]
    confman_translate [FieldError MAX_DEPTH admins_warning changes check_depth cluster_governance config_set decision
        defaults depth governance_digest has_large_number mac path pending projection request_spec requested_by
        requester_stamp review_stamp rollout schema_in_config_map secret_file settings signed_review subjects terms text
        workflow]
    confman_translate::changes [all inverse is_cut text whole]
    confman_translate::config_set [Written desired digest_of expired_schedule has_null overwritten pending request
        request_name written]
    confman_translate::mac [governance_stamp mac_of signed_digest status_digests with_mac]
    confman_translate::pending [accepted is_cut shown]
    confman_translate::projection [format]
    confman_translate::rollout [Stage soak_warning stages]
    confman_translate::terms [FROZEN UNDONE check_allowed check_schedule check_undoable describe in_force of_request
        of_view undone]
    confman_translate::text [cut printable]
}
