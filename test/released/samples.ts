// The sample data that each release can write.
import type { Feature, Release } from '../processes/released.ts'
import { jobs, jobsWithIds, jobsWithResults } from './job-sample.ts'
import { deadlines, keys, users } from './key-samples.ts'
import { consistentRedis, redis, shardedRedis } from './redis-sample.ts'
import { redisRules } from './rule-sample.ts'
import type { Sample } from './sample.ts'
import { schemas } from './schema-sample.ts'
import { streams } from './stream-sample.ts'
import { topics } from './topic-sample.ts'

export type NamedSample = readonly [name: Feature | 'keys', sample: Sample]

/** The `resume` of `users` turns on access control. Only `redis rules`, which needs that, comes later. */
const samples: readonly NamedSample[] = [
  ['keys', keys],
  ['deadlines', deadlines],
  ['topics', topics],
  ['redis', redis],
  ['consistent redis', consistentRedis],
  ['sharded redis', shardedRedis],
  ['schemas', schemas],
  ['jobs', jobs],
  ['job ids', jobsWithIds],
  ['job results', jobsWithResults],
  ['streams', streams],
  ['users', users],
  ['redis rules', redisRules],
]

export function samplesOf({ features }: Release): readonly NamedSample[] {
  return samples.filter(([name]) => name === 'keys' || features.includes(name))
}
