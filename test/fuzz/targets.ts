import { aggregateTargets } from './aggregate-targets.ts'
import { backupStoreTargets } from './backup-store-targets.ts'
import { backupTargets } from './backup-targets.ts'
import { diskTargets } from './disk-targets.ts'
import { etcdTargets } from './etcd-targets.ts'
import { gossipTargets } from './gossip-targets.ts'
import { http2Targets } from './http2-targets.ts'
import { jsonTargets } from './json-targets.ts'
import { kafkaTargets } from './kafka-targets.ts'
import { kvTargets } from './kv-targets.ts'
import { luaTargets } from './lua-targets.ts'
import { peerTargets } from './peer-targets.ts'
import { raftTargets } from './raft-targets.ts'
import { rdbTargets } from './rdb-targets.ts'
import { redisPeerTargets } from './redis-peer-targets.ts'
import { redisRaftTargets } from './redis-raft-targets.ts'
import { redisTargets } from './redis-targets.ts'
import { searchTargets } from './search-targets.ts'
import type { FuzzTarget } from './target.ts'
import { textTargets } from './text-targets.ts'

/** Every decoder that is fuzzed in process. */
export async function allTargets(): Promise<readonly FuzzTarget[]> {
  return [
    ...etcdTargets(),
    ...http2Targets(),
    ...peerTargets(),
    ...kvTargets(),
    ...raftTargets(),
    ...textTargets(),
    ...kafkaTargets(),
    ...backupTargets(),
    ...(await backupStoreTargets()),
    ...(await gossipTargets()),
    ...redisTargets(),
    ...redisPeerTargets(),
    ...luaTargets(),
    ...rdbTargets(),
    ...(await diskTargets()),
    ...redisRaftTargets(),
    ...jsonTargets(),
    ...searchTargets(),
    ...aggregateTargets(),
  ]
}
