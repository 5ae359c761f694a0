// The sample data that each release can write.
import type { Feature, Release } from '../processes/released.ts'
import { jobs } from './job-sample.ts'
import { keys, users } from './key-samples.ts'
import { consistentRedis, redis, shardedRedis } from './redis-sample.ts'
import type { Sample } from './sample.ts'
import { schemas } from './schema-sample.ts'
import { streams } from './stream-sample.ts'
import { topics } from './topic-sample.ts'

export type NamedSample = readonly [name: Feature | 'keys', sample: Sample]

/** `users` is last, because its `resume` turns on access control. */
const samples: readonly NamedSample[] = [
  ['keys', keys],
  ['topics', topics],
  ['redis', redis],
  ['consistent redis', consistentRedis],
  ['sharded redis', shardedRedis],
  ['schemas', schemas],
  ['jobs', jobs],
  ['streams', streams],
  ['users', users],
]

export function samplesOf({ features }: Release): readonly NamedSample[] {
  return samples.filter(([name]) => name === 'keys' || features.includes(name))
}
