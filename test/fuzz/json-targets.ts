import { createHash } from 'node:crypto'
import { type SeededRandom, utf8Encode } from '../../src/base/util/index.ts'
import { decodeAccess, decodeRole, decodeUser } from '../../src/cluster/auth/entries.ts'
import { decodeCoreMembers } from '../../src/cluster/nodes/core-members.ts'
import { decodeDataMembers } from '../../src/cluster/nodes/data-members.ts'
import { describeNode } from '../../src/cluster/nodes/descriptions.ts'
import { contentLines, decodeManifest, type Manifest } from '../../src/server/backup/files/manifest.ts'
import type { MemberReport } from '../../src/server/console/index.ts'
import { positionOfOldMembers } from '../../src/server/migrations/member-entries.ts'
import { decodeHistory } from '../../src/server/monitor/history-reports.ts'
import { decodeReport } from '../../src/server/monitor/member-reports.ts'
import type { FuzzTarget } from './target.ts'

const id = '00000000000000a1'
const member = { id, name: 'n1', peerUrls: ['http://n1:2380'] }
const coreMembers = {
  term: 2,
  index: 9,
  ids: [id],
  removed: [],
  members: [{ ...member, clientUrls: ['http://n1:2379'], isLearner: false, directoryId: id }],
  clusterVersion: 3,
}
const dataMembers = { members: [member], removed: [id], expected: ['http://d2:2380'] }
const report: MemberReport = {
  role: 'leader',
  term: 2,
  leader: id,
  lastIndex: 9,
  durableIndex: 9,
  commitIndex: 9,
  appliedIndex: 9,
  revision: 4,
  keys: 3,
  leases: 0,
  watchers: 1,
  store: { used: 1, total: 2, quota: 0 },
  disk: { free: 1, total: 2 },
  logWrites: { count: 5, sumMs: 1.5 },
  loopLagMs: 1,
  memoryBytes: 1,
  uptimeSeconds: 1,
  problems: ['slow'],
  alarms: ['noSpace'],
}
const file = { sha256: 'ab', bytes: 10, keyCount: 1 }
const manifest = {
  format: 1,
  number: 3,
  cluster: id,
  savedAt: '2026-01-01T00:00:00.000Z',
  parts: {
    keys: { ...file, revision: 4, userCount: 0 },
    topics: { checksum: 'cd', directories: [], topics: 1, partitions: 2, groups: 0, bytes: 10, schemas: 1 },
    redis: { ...file, absentMembers: [id], hasListsOrStreams: false, catalog: { 'redis-mode': '{}' } },
    consistent: { ...file, hasOnlyShards: false },
  },
}

/** The JSON that nodes send to each other, and that of a backup. Another release or a faulty node may have written it. */
export function jsonTargets(): FuzzTarget[] {
  const access = { isEnabled: true, revision: 3, tokenKey: 'a2V5' }
  const role = { permissions: [{ type: 'read', key: 'YQ==', rangeEnd: 'Yg==' }] }
  return [
    jsonTarget('member.address', [member, { ...member, description: '{}' }], {
      read: describeNode.request.decode,
      refusals: ['frame-malformed'],
    }),
    jsonTarget('catalog.members', [coreMembers, dataMembers], {
      read: (input) => [positionOfOldMembers(input), decodeCoreMembers(input), decodeDataMembers(input)],
      // Each comparison with NaN is false, so such a copy would replace any other.
      judge: ([{ term, index }]: [{ term: number; index: number }]) =>
        Number.isFinite(term + index) ? undefined : `has the position ${term}/${index}`,
    }),
    jsonTarget('catalog.access', [access, role, { roles: ['app'], credentials: {} }], {
      read: (input) => [decodeAccess(input), decodeUser(input), decodeRole(input)],
    }),
    jsonTarget('report.member', [report], {
      read: decodeReport,
      refusals: ['frame-malformed'],
      judge: ({ store, logWrites, problems, alarms }: MemberReport) =>
        typeof store?.used === 'number' &&
        typeof logWrites?.count === 'number' &&
        [problems, alarms].every(Array.isArray)
          ? undefined
          : 'lacks a part that the console shows',
    }),
    jsonTarget('report.history', [{ measures: ['entries'], samples: [[0, 1_000, 5]] }], {
      read: decodeHistory,
      refusals: ['frame-malformed'],
    }),
    jsonTarget('backup.manifest', [manifest], {
      read: (input) => {
        const json = Buffer.from(input).toString()
        const read = decodeManifest(`${json}\n${createHash('sha256').update(json).digest('hex')}\n`, 'backup')
        return { ...read, lines: contentLines(read) }
      },
      refusals: ['data-damaged', 'format-unsupported'],
      // The number becomes a part of paths, also of those that the next save writes and removes.
      judge: ({ number }: Manifest) => (/^\d+$/.test(JSON.stringify(number)) ? undefined : 'has no number'),
    }),
  ]
}

function jsonTarget(
  name: string,
  samples: readonly object[],
  rest: Pick<FuzzTarget, 'read'> & Partial<FuzzTarget>,
): FuzzTarget {
  const seeds = samples.map((sample) => utf8Encode(JSON.stringify(sample)))
  return { name, seeds, refusals: [], mutate: replaceValue, ...rest }
}

/** `String` and `Number` throw for the last one. */
const oddValues: readonly unknown[] = [
  ...[undefined, null, true, 0, -1, 1.5, 1e300, '', 'text', '../..', [], [null], [[]], {}],
  { toString: 0, valueOf: 0 },
]

/** Changed bytes are seldom JSON. This replaces or removes one value, at any depth. */
function replaceValue(random: SeededRandom, input: Uint8Array): Uint8Array {
  const replaced = (value: unknown): unknown => {
    const names = typeof value === 'object' && value !== null ? Object.keys(value) : []
    if (names.length === 0 || random.chance(0.15)) return random.pick(oddValues)
    const [parts, name] = [value as Record<string, unknown>, random.pick(names)]
    parts[name] = replaced(parts[name])
    return parts
  }
  try {
    return utf8Encode(JSON.stringify(replaced(JSON.parse(Buffer.from(input).toString()))) ?? '')
  } catch {
    return input
  }
}
