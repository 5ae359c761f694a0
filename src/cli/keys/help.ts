/** The texts of `--help` for the commands for keys, leases, locks and members. */
import { connectionHelp, jsonHelp } from '../shared/connection-help.ts'

const common = jsonHelp + connectionHelp(10)

export const keysHelp: string = `Reads and changes keys. Works with Quorate and etcd.

Usage:
  quorate get KEY                    print the value
  quorate get --prefix [PREFIX]      print all keys with this prefix and their values, one pair a line
  quorate put KEY [VALUE]            without VALUE, read it from standard input
  quorate del KEY [--prefix]
  quorate watch KEY [--prefix]       print changes as they happen

get:
  --revision N
        Read the state at this revision
  --keys
        Only keys, without their values
  --limit N
        At most N pairs

put:
  --lease ID
        The key is deleted when this lease expires or is revoked
  --if-absent
        Fails if the key exists

watch:
  --from-revision N
        Begin with the changes of this revision
  --count N
        End after N changes

${common}`

export const leaseHelp: string = `Creates and shows leases. A lease deletes its keys when it expires. Works with Quorate and etcd.

Usage:
  quorate lease grant TTL            print the id of a new lease; the TTL is in seconds, or such as 10m
  quorate lease keep ID [--once]     renew it until Ctrl-C
  quorate lease show ID
  quorate lease list
  quorate lease revoke ID            delete it and its keys now

${common}`

export const lockHelp: string = `Runs a command on one machine at a time. Works with Quorate and etcd.

Usage:
  quorate lock NAME [-- COMMAND...]          wait for the lock, and keep it while the command runs
  quorate elect NAME VALUE [-- COMMAND...]   the same for an election, whose leader has a value that others can read
  quorate elect NAME                         print the value of the leader

Without a command, the lock is kept until Ctrl-C. The command finds the fencing token in QUORATE_FENCING_TOKEN: a number that
grows with each owner. It gets SIGTERM when the lock is lost. Its exit code is also that of quorate.

  --ttl DURATION
        TTL of the lock's lease: how long others wait if this program dies or loses its connection (default: 10s)
  --wait DURATION
        How long to wait for the lock (default: without a limit)
${common}`

export const membersHelp: string = `Shows and changes the members of a cluster. Works with Quorate and etcd.

Usage:
  quorate status                     the role, release, addresses and problems of each node; exit code 1 if a voter or
                                     learner does not respond, or if the endpoints belong to different clusters
  quorate members                    each node's addresses, liveness and version; with data nodes, also replicas and moves
  quorate members can-stop NAME      whether every group keeps its majority without it; exit code 1 if not
  quorate members drain NAME         move its replicas to other nodes, and show the progress
  quorate members remove NAME        drain a member if it runs, and remove it for good

Members with a vote, which hold the keys and make the cluster tolerate more failures:
  quorate members add-voter NAME PEER_URL [--learner]     add one, and print the flags to start it with
  quorate members promote NAME                            give a learner its vote, as soon as it has caught up
  quorate members update NAME PEER_URL                    tell the others its new peer URL
  quorate members move-leader NAME                        make it the leader for the keys

Nodes without a vote, which add capacity for topics and Redis data:
  quorate members add PEER_URL       let one start with --join; see quorate --help

NAME may also be the id of a member, except for can-stop.

The members of Quorate monitor each other by gossip, and "quorate members" shows the view of the one that responds. SUSPICION is
the phi of an accrual failure detector: 1 means that heartbeats are this late in one of ten cases, 8 in one of a hundred million.
The member with the longest uptime coordinates the tasks that must run only once. That is independent of the Raft leader.

Flags of add-voter:
  --learner
        It votes only after promote. Otherwise Quorate promotes it when it has caught up, and etcd counts it at once

Flags of can-stop:
  --wait DURATION
        Ask again for so long, until the node can stop. Run it before every restart of a node

Flags of drain:
  --no-wait
        Only begin the drain. It also goes on if you interrupt the command
  --undo
        Let the member have replicas again

Flags of remove:
  --force
        Remove a lost member although a group has no majority without it. Once its majority is removed, such a group
        continues on a surviving replica, and may lose acknowledged writes

${common}`

export const doctorHelp: string = `Checks all nodes of a running cluster, and prints each finding with its remedy.

Usage:
  quorate doctor

It changes nothing. It needs one node that responds, and the role root while there is access control. It checks:
  security     listeners that other machines reach without TLS, a login or a peer certificate; certificates that end in 30 days;
               renewed TLS files that do not load; an identity provider that does not respond
  failures     nodes that are down, missing replicas, too few or an even number of voters, a majority on one host or in one zone
  service      /readyz, nodes and role processes that cannot connect to each other, restarts of processes, lack of memory, the
               backup, failing webhooks, Kafka transactions that stay open, metrics that nobody reads
  disks        alarms, little space, damaged files, data in memory or inside a container, syncs that often take over 32 ms
  settings     different releases or timeouts; clocks that differ by more than a second, or by more than --clock-error; endpoints
               of different clusters
  Redis        inexact commands in the always-writable database, and writes that have one copy when they are acknowledged
  addresses    it greets each address that etcd, Kafka, Redis and Sentinel clients can be sent to, so run it where they run

An error fails now or is open to anybody, a warning is a risk, and a note may be intended. The exit code is 1 after an error or a
warning. --json prints one object with isHealthy and findings, each with level, check, nodes, problem and remedy.

${common}`

export const placementHelp: string = `Steers how the replicas of topics and consistent Redis data spread over the nodes.

Usage:
  quorate placement settings         show the settings, and change those that flags give
  quorate placement pause            begin no splits and no moves for balance; repairs and drains go on
  quorate placement resume           balance again
  quorate placement cancel GROUP     take back the running move of a group, and begin no other for ten minutes

A change holds for the whole cluster and wins over the flags of the nodes.

Flags of settings, as in quorate --help:
  --replicas NUMBER
        Copies of each group; 0: the default
  --repair-after DURATION
        How long a node may be silent before its replicas are rebuilt
  --move-rate SIZE
        What a node copies for moves in a second; 0: no limit
  --split-bytes SIZE
        A larger group splits
  --split-writes NUMBER
        A group with more writes a second splits

${common}`

export const logHelp: string = `Shows the replicated log: every change, in the order in which all members apply it.
Works only with Quorate. With access control, only users with the role root may read it.

Usage:
  quorate log                        the last 20 entries, as one member has them
  quorate log --follow               also new entries and leader changes, until Ctrl-C
  quorate log DIRECTORY              the same from the data directory of a member that does not run

  -n N, --count N
        The last N entries; with --from, the first N from there on
  --from INDEX
        Begin with this entry
  -f, --follow
        Go on with new entries as soon as they are committed
  --values
        Also show the values of keys
  --redis
        Show the log of the consistent Redis databases instead

The state of an entry is \`waiting\` until a majority has it, then \`committed\`, and \`applied\` when this member serves it.

${common}`

export const completionHelp: string = `Prints a script that lets your shell complete commands and flags.

Usage:
  quorate completion bash            add this to ~/.bashrc: eval "$(quorate completion bash)"
  quorate completion zsh             the same in ~/.zshrc
  quorate completion fish            save it as ~/.config/fish/completions/quorate.fish
`
