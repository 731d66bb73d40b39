//! Every public Rust path of release 0.1.0, generated from its source. This module only has to compile.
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
