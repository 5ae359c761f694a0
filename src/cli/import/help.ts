import { connectionHelp } from '../shared/connection-help.ts'

export const importHelp: string = `Copies the data of etcd, Redis, Valkey or a schema registry into a running cluster of Quorate.

Usage:
  quorate import --from URL [--endpoints URL]      from a running etcd: all keys, and then every change
  quorate import --from PATH [--endpoints URL]     from a snapshot, or from the data directory of an etcd that is stopped
  quorate import --from redis://HOST:PORT          from a running Redis or Valkey, as its replica; rediss:// is for TLS
  quorate import --from FILE.rdb                   from an RDB file
  quorate import --from FILE.acl                   users, from the ACL file of Redis or the output of ACL LIST
  quorate import --schemas --from URL              from a schema registry with Confluent's API

From a schema registry, all versions are copied with their ids and GUIDs, and the settings. The target takes no new schemas until
all is verified. After a failure it stays so, and the import can be run again.

From Redis, all databases and functions are copied to the Redis port, and no users. The data passes through a temporary file.
The users of an ACL file replace those of the same names. Access control must be on.

From etcd, keys, leases, users and roles are copied. The keys get new revisions. Leases keep their ids, and are
renewed while the import runs and they live in the source.
To keep revisions, start a new cluster with "quorate snapshot restore" instead, which reads the same files.
Only that keeps the job queues in a snapshot of Quorate: an import leaves them out.

To move without a long pause: start the import, wait until it follows the changes, stop the writers, press Ctrl-C, and start the
writers with the addresses of Quorate.

A running etcd does not export password hashes. Its users need new ones, and the import says which. Files have them.

  --from URL or PATH
        What to copy
  --continue
        Go on after an interruption. The target gets exactly the keys of the source, and all others are deleted
  --merge
        For Redis data: the target keeps its keys, unless the source has the same name
  --schemas
        The source is a schema registry
  --schema-registry URL
        For schemas: the target, instead of the registry of the endpoints
  --restore-ttls
        Instead of --from, after an import from a running Redis was killed: give the keys their own TTLs back
  --skip-hash-check
        Accept a file without a checksum, and the directory of an etcd that was killed and cannot start
  --from-ca-file FILE, --from-cert-file FILE, --from-key-file FILE, --from-user NAME, --from-password-file FILE
        For a source with TLS or access control

The cluster to copy to, which must have no keys. For Redis data, --endpoints may also be a redis:// URL:
${connectionHelp(30)}`
