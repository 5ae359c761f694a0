/** The texts of `--help` for `quorate backup` and `quorate snapshot`. */
import { connectionHelp } from '../shared/connection-help.ts'

const passwordFlag = `  --root-password-file FILE
        A new password for the user root, if the saved one is lost`

export const backupHelp: string = `Saves everything in a cluster, and starts a new cluster from it:
keys, leases, users, job queues, topics, offsets, schemas and Redis data.

Usage:
  quorate backup save PLACE [--endpoints URL]     while clients go on; it needs a majority of every group
  quorate backup list s3://BUCKET/PREFIX [--json] shows the times of all backups there, and how far increments continue each
  quorate backup status PLACE [--json]            reads all files of one backup, and summarizes them
  quorate backup verify PLACE                     restores into --scratch-dir, starts a node there, and reads its data
  quorate backup restore PLACE --data-dir PATH    creates the data directory of one member
  quorate backup restore PLACE --cluster          creates those of all three nodes of "quorate cluster"
  quorate backup restore-part PLACE --topic NAME  brings one part back into the running cluster; or another kind, see below

PLACE is a directory, s3://BUCKET/PREFIX or file:///PATH. The next save there reads only the new records of topics. In a directory
it replaces the backup when the new one is complete. At a URL it adds one. Nodes with --backup-url save there continuously.
Run restore once for each member of the new cluster, with the same backup. Then start the members with the same flags.

With a URL. S3 takes AWS's usual variables and files, such as AWS_ACCESS_KEY_ID, AWS_PROFILE and AWS_ENDPOINT_URL:
  --at TIME
        Read the last state that was saved by then: 14:05, "2026-12-24 14:05:30" or 2026-12-24T13:05Z. Default: the newest
  --retention TIME
        For save: keep only the backups that --at needs to go this far back, such as 7d. Default: keep all
  --backup-key-file FILE
        The key that encrypts the backups: 64 hex digits. Default: QUORATE_BACKUP_KEY_FILE, or no encryption
  --scratch-dir PATH
        For temporary copies of keys, Redis data and increments. Default: the system's temporary directory

save, which needs the role root, and restore-part:
${connectionHelp(30)}  --json
        For save: print the manifest

restore-part shows its plan first. After an interruption, run it again:
  --topic NAME
        With its offsets and settings, and the committed offsets of its groups. It needs the role root
  --prefix PREFIX
        The keys that begin with it. Those with an ordinary lease are left out, and a TTL keeps its end
  --queue NAME
        A job queue with its settings, schedules, jobs and steps. Running jobs wait again. It needs the role root
  --redis-db NUMBER
        One Redis database with its TTLs: 0 to 15, or "cluster" for that of Redis Cluster
  --as NAME
        Restore under another name, prefix or number
  --replace
        Delete or overwrite what the target has
  --keep
        For keys and Redis: leave what the target has, and add only the missing keys
  --dry-run
        Show the plan and check the files, but change nothing

restore:
  --name, --data-dir, --initial-cluster, --initial-cluster-token, --initial-advertise-peer-urls, --listen-peer-urls
        As for a node; see quorate --help
  --cluster
        Restore three nodes. --data-dir, --listen-peer-urls and --initial-cluster-token are then as for quorate cluster
  --replace
        With --cluster: first move the data of the stopped cluster into a folder "replaced-..." beside it
  --bump-revision N --mark-compacted
        Continue exactly N revisions later, without the history. --bump-revision 0 reuses the lost revisions.
        Default: keep the history, and continue beyond all revisions that the old cluster can have used
${passwordFlag}
`

export const snapshotHelp: string = `Saves the keys and topics of a cluster, and starts a new cluster from them.
The files with the keys are those of etcd's tools. Redis data is left out: quorate backup saves everything.

Usage:
  quorate snapshot save FILE [--endpoints URL]     works with Quorate and etcd
  quorate snapshot status FILE [--json]            checks a file and summarizes it
  quorate snapshot restore FILE --data-dir PATH    creates the data directory of one member

FILE can also be the data directory of an etcd that is stopped, for status and restore.

A snapshot has all keys with their revisions and leases, all users and roles, and the job queues.
It has no topics, unless each command also gets:

  --topics DIRECTORY
        Has the records, settings and consumer groups of all topics. The next save into the same directory adds what is new.
        Transactions that are open are aborted, and their producers have to start again. Restore keys and topics of the same save.

Run restore once for each member of the new cluster, with the same file. Then start the members with the same flags.

save, which needs the role root:
${connectionHelp(30)}
restore:
  --name, --data-dir, --initial-cluster, --initial-cluster-token, --initial-advertise-peer-urls
        As for a node; see quorate --help
  --bump-revision N --mark-compacted
        Continue N revisions later, so that clients which saw later revisions than the saved one notice the restore
${passwordFlag}
  --skip-hash-check
        Accept a file without a checksum, and the directory of an etcd that was killed and cannot start
`
