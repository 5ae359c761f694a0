// What programs of the previous release may notice in the present build. Each change needs an upgrade step in the changelog.
// A new release empties the list.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

export interface DeliberateChange {
  readonly reason: string
  /** Tests of the release that own-tests.test.ts leaves out, by the beginning of their names. */
  readonly tests?: readonly string[]
  /** The upgrade step, applied to the release's tests and examples for own-tests.test.ts, and to its types for names.test.ts. */
  readonly edits?: readonly (readonly [file: string, before: string, after: string])[]
  /** Calls of calls.test.ts that have another outcome, by their names. */
  readonly calls?: readonly string[]
  /** Facts and type errors that names.test.ts accepts, by a part of the text that it prints for them. */
  readonly names?: readonly string[]
}

export const deliberateChanges: readonly DeliberateChange[] = [
  // Sorted by reason.
  {
    reason: 'A job has a result only in the state finished, and its type says so.',
    edits: [
      [
        'src/kafka/jobs/contract.ts',
        'export interface JobStatus<Result = unknown, Progress = unknown> {',
        `export type JobStatus<Result = unknown, Progress = unknown> = Omit<Fields<Result, Progress>, 'state' | 'result'> &
          ({ state: 'finished'; result: Result } | { state: 'waiting' | 'running' | 'cancelled' | 'dead'; result?: undefined })
        export interface Fields<Result, Progress> {`,
      ],
    ],
  },
  {
    reason: 'A job that is not due has the state delayed, and one that waits in a step is sleeping.',
    edits: [
      ['src/kafka/jobs/contract.ts', "{ state: 'waiting' |", "{ state: 'waiting' | 'delayed' | 'sleeping' |"],
      ['README.md', '{"item":"pen"} waiting', '{"item":"pen"} delayed'],
    ],
  },
  {
    reason: 'A leftJoin always rejects a record that may have missed its row.',
    names: ['LeftJoinOptions', 'onMissedRow'],
  },
  {
    reason: 'A list can have finished jobs, whose statuses have results.',
    edits: [['src/sdk/jobs/contract.ts', 'JobStatus<never,', 'JobStatus<unknown,']],
  },
  {
    reason: 'A consumer stops at a record that it cannot deliver.',
    edits: [['src/sdk/topics/schemas.test.ts', 'of orders was skipped', 'of orders cannot be delivered']],
  },
  {
    reason: 'A queue has more calls, and a transaction takes only the queues of its own package.',
    edits: [['src/sdk/jobs/contract.ts', 'queue: Jobs<Data, Result, Progress>', 'queue: never']],
  },
  {
    reason:
      'A queue has no topics and groups of its own, and `quorate jobs` counts its jobs by their states.',
    tests: [
      'the commands show and steer a queue',
      'a queue is deleted with all that it has',
      'a drain or a deletion that a permission refuses',
    ],
  },
  {
    reason: 'A taken default port ends the start.',
    names: ['--listen-kafka-urls', '--listen-redis-urls', '--listen-redis-sentinel-urls'],
  },
  {
    reason: 'An embedded node listens only on request.',
    calls: ['openQuorate with no options', 'openQuorate with directory beside the flag data-dir'],
    edits: [
      ...[
        'src/sdk/embedded/kafka.test.ts',
        'src/sdk/embedded/records.test.ts',
        'src/sdk/client/store.test.ts',
        'src/testing/cluster/channels.test.ts',
        'test/examples.test.ts',
      ].map((file) => [file, 'openQuorate()', 'openQuorate({ listen: 0, listenKafka: 0 })'] as const),
      ['src/sdk/client/store.test.ts', '{ listenKafka: false }', '{ listen: 0 }'],
    ],
  },
  {
    reason: 'The history of keys is compacted before it fills the disk, so nothing warns of its size.',
    names: ['--auto-compaction-retention', 'KeyHistoryLarge', 'key-history', 'QUORATE_KEY_HISTORY'],
  },
]

/** Makes all `edits` in a tree of the release. */
export function applyUpgradeSteps(tree: string): void {
  for (const [file, before, after] of deliberateChanges.flatMap(({ edits = [] }) => edits)) {
    const path = join(tree, file)
    const source = readFileSync(path, 'utf8')
    assert.ok(source.includes(before), `${file} of the release has no ${before}`)
    writeFileSync(
      path,
      source.replaceAll(before, () => after),
    )
  }
}
