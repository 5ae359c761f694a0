// Generated from messages.txt by tools/generate-etcd-codec.ts. Do not edit.
export const schemaText: string = `
message ResponseHeader
  uint64 cluster_id 1; uint64 member_id 2; int64 revision 3; uint64 raft_term 4
message KeyValue
  bytes key 1; int64 create_revision 2; int64 mod_revision 3; int64 version 4; bytes value 5
  int64 lease 6
message RangeRequest
  bytes key 1; bytes range_end 2; int64 limit 3; int64 revision 4; RangeRequest.SortOrder sort_order 5
  RangeRequest.SortTarget sort_target 6; bool serializable 7; bool keys_only 8; bool count_only 9
  int64 min_mod_revision 10; int64 max_mod_revision 11; int64 min_create_revision 12
  int64 max_create_revision 13
message RangeResponse
  ResponseHeader header 1; repeated KeyValue kvs 2; bool more 3; int64 count 4
message RangeStreamResponse
  RangeResponse range_response 1
message PutRequest
  bytes key 1; bytes value 2; int64 lease 3; bool prev_kv 4; bool ignore_value 5; bool ignore_lease 6
message PutResponse
  ResponseHeader header 1; KeyValue prev_kv 2
message DeleteRangeRequest
  bytes key 1; bytes range_end 2; bool prev_kv 3
message DeleteRangeResponse
  ResponseHeader header 1; int64 deleted 2; repeated KeyValue prev_kvs 3
message CompactionRequest
  int64 revision 1; bool physical 2
message Compare
  Compare.CompareResult result 1; Compare.CompareTarget target 2; bytes key 3; oneof int64 version 4
  oneof int64 create_revision 5; oneof int64 mod_revision 6; oneof bytes value 7; oneof int64 lease 8
  bytes range_end 64
message RequestOp
  oneof RangeRequest request_range 1; oneof PutRequest request_put 2
  oneof DeleteRangeRequest request_delete_range 3; oneof TxnRequest request_txn 4
message TxnRequest
  repeated Compare compare 1; repeated RequestOp success 2; repeated RequestOp failure 3
message ResponseOp
  oneof RangeResponse response_range 1; oneof PutResponse response_put 2
  oneof DeleteRangeResponse response_delete_range 3; oneof TxnResponse response_txn 4
message TxnResponse
  ResponseHeader header 1; bool succeeded 2; repeated ResponseOp responses 3
message Event
  Event.EventType type 1; KeyValue kv 2; KeyValue prev_kv 3
message WatchCreateRequest
  bytes key 1; bytes range_end 2; int64 start_revision 3; bool progress_notify 4
  repeated WatchCreateRequest.FilterType filters 5; bool prev_kv 6; int64 watch_id 7; bool fragment 8
message WatchCancelRequest
  int64 watch_id 1
message WatchProgressRequest StatusRequest DefragmentRequest HashRequest SnapshotRequest LeaseLeasesRequest
message AuthEnableRequest AuthDisableRequest AuthStatusRequest AuthUserListRequest AuthRoleListRequest
message WatchRequest
  oneof WatchCreateRequest create_request 1; oneof WatchCancelRequest cancel_request 2
  oneof WatchProgressRequest progress_request 3
message WatchResponse
  ResponseHeader header 1; int64 watch_id 2; bool created 3; bool canceled 4; int64 compact_revision 5
  string cancel_reason 6; bool fragment 7; repeated Event events 11
message HeaderResponse LeaseRevokeResponse CompactionResponse DefragmentResponse MoveLeaderResponse
  ResponseHeader header 1
message UnlockResponse ProclaimResponse ResignResponse AuthEnableResponse AuthDisableResponse
  ResponseHeader header 1
message AuthUserAddResponse AuthUserDeleteResponse AuthUserChangePasswordResponse AuthUserGrantRoleResponse
  ResponseHeader header 1
message AuthUserRevokeRoleResponse AuthRoleAddResponse AuthRoleDeleteResponse AuthRoleGrantPermissionResponse
  ResponseHeader header 1
message AuthRoleRevokePermissionResponse
  ResponseHeader header 1
message LeaseGrantRequest
  int64 TTL 1; int64 ID 2
message LeaseGrantResponse
  ResponseHeader header 1; int64 ID 2; int64 TTL 3; string error 4
message LeaseIdRequest LeaseRevokeRequest LeaseKeepAliveRequest
  int64 ID 1
message LeaseKeepAliveResponse
  ResponseHeader header 1; int64 ID 2; int64 TTL 3
message LeaseTimeToLiveRequest
  int64 ID 1; bool keys 2
message LeaseTimeToLiveResponse
  ResponseHeader header 1; int64 ID 2; int64 TTL 3; int64 grantedTTL 4; repeated bytes keys 5
message LeaseStatus
  int64 ID 1
message LeaseLeasesResponse
  ResponseHeader header 1; repeated LeaseStatus leases 2
message Member
  uint64 ID 1; string name 2; repeated string peerURLs 3; repeated string clientURLs 4; bool isLearner 5
message MemberAddRequest
  repeated string peerURLs 1; bool isLearner 2
message MemberAddResponse
  ResponseHeader header 1; Member member 2; repeated Member members 3
message MemberIdRequest MemberRemoveRequest MemberPromoteRequest
  uint64 ID 1
message MemberUpdateRequest
  uint64 ID 1; repeated string peerURLs 2
message MemberListRequest
  bool linearizable 1
message MembersResponse MemberRemoveResponse MemberUpdateResponse MemberPromoteResponse MemberListResponse
  ResponseHeader header 1; repeated Member members 2
message AlarmRequest
  AlarmRequest.AlarmAction action 1; uint64 memberID 2; AlarmType alarm 3
message AlarmMember
  uint64 memberID 1; AlarmType alarm 2
message AlarmResponse
  ResponseHeader header 1; repeated AlarmMember alarms 2
message DowngradeInfo
  bool enabled 1; string targetVersion 2
message StatusResponse
  ResponseHeader header 1; string version 2; int64 dbSize 3; uint64 leader 4; uint64 raftIndex 5
  uint64 raftTerm 6; uint64 raftAppliedIndex 7; repeated string errors 8; int64 dbSizeInUse 9
  bool isLearner 10; string storageVersion 11; int64 dbSizeQuota 12; DowngradeInfo downgradeInfo 13
message HashResponse
  ResponseHeader header 1; uint32 hash 2
message HashKVRequest
  int64 revision 1
message HashKVResponse
  ResponseHeader header 1; uint32 hash 2; int64 compact_revision 3; int64 hash_revision 4
message SnapshotResponse
  ResponseHeader header 1; uint64 remaining_bytes 2; bytes blob 3; string version 4
message MoveLeaderRequest
  uint64 targetID 1
message DowngradeRequest
  DowngradeRequest.DowngradeAction action 1; string version 2
message DowngradeResponse
  ResponseHeader header 1; string version 2
message AuthStatusResponse
  ResponseHeader header 1; bool enabled 2; uint64 authRevision 3
message AuthenticateRequest
  string name 1; string password 2
message AuthenticateResponse
  ResponseHeader header 1; string token 2
message AuthNameRequest AuthUserGetRequest AuthUserDeleteRequest AuthRoleAddRequest
  string name 1
message UserAddOptions
  bool no_password 1
message AuthUserAddRequest
  string name 1; string password 2; UserAddOptions options 3; string hashedPassword 4
message AuthUserChangePasswordRequest
  string name 1; string password 2; string hashedPassword 3
message AuthUserGrantRoleRequest
  string user 1; string role 2
message AuthUserRevokeRoleRequest
  string name 1; string role 2
message AuthRolesResponse AuthUserGetResponse AuthRoleListResponse
  ResponseHeader header 1; repeated string roles 2
message AuthUserListResponse
  ResponseHeader header 1; repeated string users 2
message AuthRoleRequest AuthRoleGetRequest AuthRoleDeleteRequest
  string role 1
message Permission
  Permission.Type permType 1; bytes key 2; bytes range_end 3
message AuthRoleGetResponse
  ResponseHeader header 1; repeated Permission perm 2
message AuthRoleGrantPermissionRequest
  string name 1; Permission perm 2
message AuthRoleRevokePermissionRequest
  string role 1; bytes key 2; bytes range_end 3
message LockRequest
  bytes name 1; int64 lease 2
message LockResponse
  ResponseHeader header 1; bytes key 2
message UnlockRequest
  bytes key 1
message LeaderKey
  bytes name 1; bytes key 2; int64 rev 3; int64 lease 4
message CampaignRequest
  bytes name 1; int64 lease 2; bytes value 3
message CampaignResponse
  ResponseHeader header 1; LeaderKey leader 2
message LeaderRequest
  bytes name 1
message LeaderResponse
  ResponseHeader header 1; KeyValue kv 2
message ProclaimRequest
  LeaderKey leader 1; bytes value 2
message ResignRequest
  LeaderKey leader 1
message TransactRequest
  TxnRequest txn 1; repeated TopicRecord records 2
message TopicRecord
  string topic 1; optional uint32 partition 2; optional bytes key 3; optional bytes value 4
  repeated RecordHeader headers 5; optional int64 timestamp 6
message RecordHeader
  string name 1; bytes value 2
message TransactResponse
  TxnResponse txn 1; repeated StoredRecord records 2
message StoredRecord
  uint32 partition 1; int64 offset 2
message OpenBackupRequest
  bool cuts_keys 1
message OpenBackupResponse
  bytes rows 1; bytes keys 2; int64 revision 3
message ReadBackupRequest
  string partition 1; int64 offset 2; int64 end 3
message ReadBackupResponse
  bytes batches 1; int64 start 2; bool complete 3
message RedisBackupRequest
  bool accepts_image 1
message RedisBackupResponse
  bytes updates 1; string summary 2; bytes image 3
message RestoreTopicRequest
  string step 1; bytes batches 2
message RestoreTopicResponse
  string json 1
message RestoreQueueRequest
  bytes step 1
message RestoreQueueResponse
  int64 number 1; string source 2; int64 position 3; bool is_restoring 4; int64 workers 5
  int64 used_bytes 6; int64 quota_bytes 7
message MembersViewRequest
message MembersViewResponse
  ResponseHeader header 1; uint64 coordinator 2; repeated MemberView members 3
message MemberView
  uint64 id 1; string state 2; int64 state_seconds 3; int64 suspicion_hundredths 4; int64 started_ms 5
  repeated MemberEntry entries 6
message MemberEntry
  string name 1; string value 2
message ExpectMemberRequest
  string peer_url 1
message ExpectMemberResponse
  ResponseHeader header 1
message CheckRequest
message CheckResponse
  ResponseHeader header 1; string json 2
message LogRequest
  int64 first 1; int64 limit 2; bool values 3; bool wait 4; bool redis 5
message LogResponse
  ResponseHeader header 1; repeated LogEntry entries 2; int64 first_index 3; int64 last_index 4
  int64 commit_index 5; int64 applied_index 6; uint64 leader 7; string leader_name 8; bool redis 9
message LogEntry
  int64 index 1; int64 term 2; string kind 3; int64 time_ms 4; int64 size 5; string text 6
  repeated LogChange changes 7
message LogChange
  bytes key 1; bytes range_end 2; optional bytes value 3; bool is_delete 4; bool is_otherwise 5
message PlacementViewRequest
message PlacementViewResponse
  ResponseHeader header 1; string json 2
message DrainRequest
  uint64 id 1; bool undo 2; bool abandon 3
message CancelMoveRequest
  int64 group 1
message ConfigurePlacementRequest
  optional int64 replicas 1; optional int64 repair_after_ms 2; optional int64 move_rate 3
  optional int64 split_bytes 4; optional int64 split_writes 5; optional bool paused 6
message PlacementResponse
  ResponseHeader header 1
message WriteJobsRequest
  repeated JobOperation operations 1; TxnRequest txn 2; repeated TopicRecord records 3; int64 session 4
  int64 request 5
message WriteJobsResponse
  repeated JobResult results 1
message JobOperation
  oneof AddJob add 1; oneof JobName cancel 2; oneof PostponeJob postpone 3; oneof SendEvent send 4
  oneof ExpectJob expect 5; oneof ConfigureQueue configure 6; oneof PutSchedule schedule 7
  oneof JobName unschedule 8; oneof DrainQueue drain 9; oneof JobNumber retry 10
  oneof JobNumber discard 11; oneof QueueName obliterate 12; oneof BridgeTopic bridge 13
  oneof SetSlots slots 14; oneof ReportProgress progress 15; oneof FinishRun finish 16
  oneof FailRun fail 17; oneof RunId release 18; oneof RecordStep step 19; oneof AddChildren children 20
  oneof SuspendRun suspend 21
message JobResult
  JobError error 1; bool changed 2; int64 count 3; JobStatus.State state 4; JobSchedule schedule 5
message JobError
  string code 1; string message 2
message QueueName
  string queue 1
message JobName
  string queue 1; string id 2
message JobNumber
  string queue 1; int64 number 2
message NewJob
  string id 1; bytes data 2; string key 3; NewJob.Priority priority 4; int64 delay_ms 5; int64 keep_ms 6
  int64 attempts 7; optional int64 backoff_ms 8; optional int64 backoff_ms_max 9
  repeated RecordHeader headers 10
message AddJob
  string queue 1; NewJob job 2; bool replace 3
message PostponeJob
  string queue 1; string id 2; int64 delay_ms 3
message SendEvent
  string queue 1; string id 2; string name 3; string value 4
message ExpectJob
  string queue 1; string id 2; repeated JobStatus.State states 3; bool may_be_missing 4
message ConfigureQueue
  string queue 1; optional bool is_paused 2; optional int64 concurrency 3; JobRate rate 4
  KeyLimits keys 5
message JobRate
  int64 count 1; int64 per_ms 2
message KeyLimits
  bool in_order 1; int64 concurrency 2; JobRate rate 3
message PutSchedule
  string queue 1; JobSchedule schedule 2
message JobSchedule
  string name 1; bytes data 2; string cron 3; string time_zone 4; int64 every_ms 5
  bool adds_all_missed 6; bool skips_overlap 7; NewJob.Priority priority 8; optional int64 keep_ms 9
  int64 next_ms 10; int64 last_ms 11
message DrainQueue
  string queue 1; JobStatus.State state 2
message BridgeTopic
  string queue 1; string topic_id 2
message SetSlots
  string queue 1; int64 worker 2; int64 slots 3; bool leaves 4
message RunId
  string queue 1; int64 worker 2; int64 lock 3
message ReportProgress
  RunId run 1; string value 2
message FinishRun
  RunId run 1; optional string result 2
message FailRun
  RunId run 1; string error 2; string stack 3; bool is_permanent 4; bool keeps_attempt 5
  optional int64 delay_ms 6; string step 7
message RecordStep
  RunId run 1; string name 2; string value 3; bool is_failed 4
message AddChildren
  RunId run 1; string name 2; string queue 3; int64 total 4; int64 first 5; repeated NewJob jobs 6
message SuspendRun
  RunId run 1; repeated JobWait waits 2
message JobWait
  string name 1; JobStep.Kind kind 2; optional int64 delay_ms 3
message WorkRequest
  string queue 1; int64 worker 2; int64 slots 3; repeated RunId known_runs 4; RetryRules retries 5
message RetryRules
  int64 attempts 1; int64 backoff_ms 2; int64 backoff_ms_max 3; int64 interruptions 4
message WorkResponse
  repeated JobRun runs 1; repeated RunId cancelled 2; repeated string warnings 3
message JobRun
  RunId run 1; string id 2; bytes data 3; string key 4; int64 attempt 5; int64 scheduled_ms 6
  repeated RecordHeader headers 7; repeated JobStep steps 8; int64 number 9
message JobStep
  string name 1; JobStep.Kind kind 2; bool is_done 3; int64 time_ms 4; optional string value 5
  int64 total 6; int64 added 7; int64 ended 8; bool is_failed 9; int64 rank_ms 10; int64 order 11
message WatchJobsRequest
  repeated JobWatch add 1; repeated JobWatch remove 2
message JobWatch
  int64 watch_id 1; string queue 2; string id 3
message WatchJobsResponse
  repeated JobChange changes 1
message JobChange
  int64 watch_id 1; JobStatus status 2; JobError error 3
message JobStatus
  string id 1; JobStatus.State state 2; int64 attempts 3; string error 4; int64 due_ms 5
  int64 time_ms 6; NewJob.Priority priority 7; string key 8; string progress 9
  optional string result 10; int64 number 11
message GetJobRequest
  string queue 1; string id 2
message GetJobResponse
  JobStatus status 1
message ListJobsRequest
  string queue 1; JobStatus.State state 2; int64 limit 3; string after 4
  optional int64 data_bytes_max 5
message ListJobsResponse
  repeated ListedJob jobs 1; string next 2; int64 position 3; int64 total 4
message ListedJob
  JobStatus status 1; bytes data 2; int64 data_size 3; string stack 4
message InspectJobRequest
  string queue 1; string id 2; int64 number 3
message InspectJobResponse
  ListedJob job 1; int64 added_ms 2; repeated JobStep steps 3; repeated JobFailure failures 4
  int64 interruptions 5; JobName parent 6
message JobFailure
  int64 time_ms 1; string error 2
message JobChildrenRequest
  string queue 1; int64 number 2; string step 3; int64 first 4; int64 limit 5
message JobChildrenResponse
  repeated JobChild children 1
message JobChild
  string queue 1; string id 2; JobStatus.State state 3; optional string result 4; string error 5
  int64 number 6
message DescribeQueuesRequest
  string queue 1; bool with_settings 2; int64 keys_max 3
message DescribeQueuesResponse
  repeated QueueInfo queues 1; int64 used_bytes 2; int64 quota_bytes 3
message QueueInfo
  string name 1; int64 waiting 2; int64 delayed 3; int64 running 4; int64 sleeping 5; int64 finished 6
  int64 cancelled 7; int64 dead 8; int64 overdue 9; int64 workers 10; int64 oldest_pending_ms 11
  int64 next_work_ms 12; bool is_paused 13; bool has_due_schedule 14; ConfigureQueue settings 15
  repeated JobSchedule schedules 16; repeated KeyBacklog keys 17; int64 runs 18; bool has_topics 19
message KeyBacklog
  string key 1; int64 waiting 2; int64 running 3
enumeration RangeRequest.SortOrder NONE ASCEND DESCEND
enumeration RangeRequest.SortTarget KEY VERSION CREATE MOD VALUE
enumeration Compare.CompareResult EQUAL GREATER LESS NOT_EQUAL
enumeration Compare.CompareTarget VERSION CREATE MOD VALUE LEASE
enumeration Event.EventType PUT DELETE
enumeration WatchCreateRequest.FilterType NOPUT NODELETE
enumeration AlarmType NONE NOSPACE CORRUPT
enumeration AlarmRequest.AlarmAction GET ACTIVATE DEACTIVATE
enumeration DowngradeRequest.DowngradeAction VALIDATE ENABLE CANCEL
enumeration Permission.Type READ WRITE READWRITE
enumeration JobStatus.State WAITING DELAYED RUNNING SLEEPING FINISHED CANCELLED DEAD
enumeration NewJob.Priority NORMAL HIGH LOW
enumeration JobStep.Kind VALUE SLEEP EVENT CHILDREN
service etcdserverpb.KV
  Range RangeRequest RangeResponse kv/range
  Put PutRequest PutResponse kv/put
  DeleteRange DeleteRangeRequest DeleteRangeResponse kv/deleterange
  Txn TxnRequest TxnResponse kv/txn
  Compact CompactionRequest CompactionResponse kv/compaction
  RangeStream RangeRequest stream RangeStreamResponse
service etcdserverpb.Watch
  Watch stream WatchRequest stream WatchResponse watch
service etcdserverpb.Lease
  LeaseGrant LeaseGrantRequest LeaseGrantResponse lease/grant
  LeaseRevoke LeaseRevokeRequest LeaseRevokeResponse lease/revoke kv/lease/revoke
  LeaseKeepAlive stream LeaseKeepAliveRequest stream LeaseKeepAliveResponse lease/keepalive
  LeaseTimeToLive LeaseTimeToLiveRequest LeaseTimeToLiveResponse lease/timetolive kv/lease/timetolive
  LeaseLeases LeaseLeasesRequest LeaseLeasesResponse lease/leases kv/lease/leases
service etcdserverpb.Cluster
  MemberAdd MemberAddRequest MemberAddResponse cluster/member/add
  MemberRemove MemberRemoveRequest MemberRemoveResponse cluster/member/remove
  MemberUpdate MemberUpdateRequest MemberUpdateResponse cluster/member/update
  MemberList MemberListRequest MemberListResponse cluster/member/list
  MemberPromote MemberPromoteRequest MemberPromoteResponse cluster/member/promote
service etcdserverpb.Maintenance
  Alarm AlarmRequest AlarmResponse maintenance/alarm
  Status StatusRequest StatusResponse maintenance/status
  Defragment DefragmentRequest DefragmentResponse maintenance/defragment
  Hash HashRequest HashResponse maintenance/hash
  HashKV HashKVRequest HashKVResponse maintenance/hashkv
  Snapshot SnapshotRequest stream SnapshotResponse maintenance/snapshot
  MoveLeader MoveLeaderRequest MoveLeaderResponse maintenance/transfer-leadership
  Downgrade DowngradeRequest DowngradeResponse maintenance/downgrade
service etcdserverpb.Auth
  AuthEnable AuthEnableRequest AuthEnableResponse auth/enable
  AuthDisable AuthDisableRequest AuthDisableResponse auth/disable
  AuthStatus AuthStatusRequest AuthStatusResponse auth/status
  Authenticate AuthenticateRequest AuthenticateResponse auth/authenticate
  UserAdd AuthUserAddRequest AuthUserAddResponse auth/user/add
  UserGet AuthUserGetRequest AuthUserGetResponse auth/user/get
  UserList AuthUserListRequest AuthUserListResponse auth/user/list
  UserDelete AuthUserDeleteRequest AuthUserDeleteResponse auth/user/delete
  UserChangePassword AuthUserChangePasswordRequest AuthUserChangePasswordResponse auth/user/changepw
  UserGrantRole AuthUserGrantRoleRequest AuthUserGrantRoleResponse auth/user/grant
  UserRevokeRole AuthUserRevokeRoleRequest AuthUserRevokeRoleResponse auth/user/revoke
  RoleAdd AuthRoleAddRequest AuthRoleAddResponse auth/role/add
  RoleGet AuthRoleGetRequest AuthRoleGetResponse auth/role/get
  RoleList AuthRoleListRequest AuthRoleListResponse auth/role/list
  RoleDelete AuthRoleDeleteRequest AuthRoleDeleteResponse auth/role/delete
  RoleGrantPermission AuthRoleGrantPermissionRequest AuthRoleGrantPermissionResponse auth/role/grant
  RoleRevokePermission AuthRoleRevokePermissionRequest AuthRoleRevokePermissionResponse auth/role/revoke
service v3lockpb.Lock
  Lock LockRequest LockResponse lock/lock
  Unlock UnlockRequest UnlockResponse lock/unlock
service v3electionpb.Election
  Campaign CampaignRequest CampaignResponse election/campaign
  Proclaim ProclaimRequest ProclaimResponse election/proclaim
  Leader LeaderRequest LeaderResponse election/leader
  Observe LeaderRequest stream LeaderResponse election/observe
  Resign ResignRequest ResignResponse election/resign
service quorate.Records
  Transact TransactRequest TransactResponse
  TransactTimed TransactRequest TransactResponse
service quorate.Jobs
  Write WriteJobsRequest WriteJobsResponse quorate/jobs/write
  Work WorkRequest stream WorkResponse quorate/jobs/work
  Watch stream WatchJobsRequest stream WatchJobsResponse quorate/jobs/watch
  Get GetJobRequest GetJobResponse quorate/jobs/get
  List ListJobsRequest ListJobsResponse quorate/jobs/list
  Inspect InspectJobRequest InspectJobResponse quorate/jobs/inspect
  Children JobChildrenRequest JobChildrenResponse quorate/jobs/children
  Describe DescribeQueuesRequest DescribeQueuesResponse quorate/jobs/describe
service quorate.Backup
  Open OpenBackupRequest stream OpenBackupResponse
  Read ReadBackupRequest stream ReadBackupResponse
  Redis RedisBackupRequest stream RedisBackupResponse
  RestoreTopic RestoreTopicRequest RestoreTopicResponse
  RestoreQueue RestoreQueueRequest RestoreQueueResponse
service quorate.Log
  Read LogRequest LogResponse quorate/log
service quorate.Members
  View MembersViewRequest MembersViewResponse quorate/members
  Expect ExpectMemberRequest ExpectMemberResponse
  Check CheckRequest CheckResponse
service quorate.Placement
  View PlacementViewRequest PlacementViewResponse
  Drain DrainRequest PlacementResponse
  Cancel CancelMoveRequest PlacementResponse
  Configure ConfigurePlacementRequest PlacementResponse
`
