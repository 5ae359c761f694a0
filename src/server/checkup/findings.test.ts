import assert from 'node:assert/strict'
import test from 'node:test'
import { diskLevels } from '../budget/budget-rules.ts'
import type { Advertised, CheckedNode, Checkup, Listener, NodeFacts } from './contract.ts'
import { factsOfProcesses, findingsOf, planAddresses } from './index.ts'

type GroupView = Checkup['placement']['groups'][number]

const [gibibyte, dayMs] = [2 ** 30, 86_400_000]
const listener = (flag: string, fields: Partial<Listener> = {}): Listener => ({
  flag: `listen-${flag}-urls`,
  host: '0.0.0.0',
  port: 1,
  isSecure: true,
  checksCallers: flag === 'peer',
  ...fields,
})
const plain = { isSecure: false, checksCallers: false }
const told = (protocol: Advertised['protocol'], host: string): Advertised => ({
  protocol,
  host,
  port: 1,
  isSecure: true,
})
const group = (voters: string, fields: Partial<GroupView> = {}): GroupView => ({
  number: 1,
  role: 'kafka',
  voters: voters.split(' '),
  leader: 'n1',
  copies: 3,
  liveCopies: 3,
  bytes: 0,
  load: 0,
  units: 1,
  isPinned: false,
  isSplitting: false,
  ...fields,
})
const soundFacts: NodeFacts = {
  wallMs: 0,
  heartbeatMs: 100,
  electionMs: 1_000,
  clockErrorMs: 0,
  fileSystem: 'other',
  notes: [],
  problems: [],
  alarms: [],
  inexactUses: [],
  listeners: [listener('peer'), listener('client'), listener('kafka'), listener('redis')],
  certificates: [{ flag: 'cert-file', endMs: 30 * dayMs }],
  volume: { freeBytes: 10 * gibibyte, totalBytes: 100 * gibibyte },
  budget: { freeBytes: 10 * gibibyte, reserveBytes: gibibyte },
  store: { usedBytes: 80, quotaBytes: 100 },
  backup: { ageMs: 300_000, hasBackup: true },
  syncCounts: [90, 0, 0, 0, 0, 9, 1],
}

type NodeChange = Partial<CheckedNode> & { readonly with?: Partial<NodeFacts> }

/** Differences from a sound cluster in production. Names that begin with d are data nodes. */
interface Case extends Partial<Omit<Checkup, 'nodes'>> {
  readonly names?: string
  readonly all?: NodeChange
  readonly n1?: NodeChange
  readonly n2?: NodeChange
  readonly groups?: readonly GroupView[]
  readonly isNear?: boolean
}

function checkupOf({ names = 'n1 n2 n3', all, n1, n2, groups, isNear: _, ...rest }: Case): Checkup {
  const nodes = names.split(' ').map((name): CheckedNode => {
    const own = name === 'n1' ? n1 : name === 'n2' ? n2 : undefined
    return {
      name,
      role: name.startsWith('d') ? 'data' : 'voter',
      host: name,
      zone: name,
      version: '2.0',
      advertised: [told('etcd', name), told('Kafka', name)],
      clock: { aheadMsMin: -1, aheadMsMax: 1 },
      facts: { ...soundFacts, ...all?.with, ...own?.with },
      ...all,
      ...own,
    }
  })
  const placement = { isActive: groups !== undefined, groups: groups ?? [] }
  return { hasLeader: true, hasUsers: true, nodes, placement, ...rest }
}

const local: NodeChange = {
  host: '127.0.0.1',
  zone: '',
  advertised: [told('etcd', '127.0.0.1')],
  with: { listeners: ['peer', 'client'].map((flag) => listener(flag, { ...plain, host: '127.0.0.1' })) },
}
const ahead = (aheadMsMin: number, aheadMsMax = aheadMsMin): NodeChange => ({
  clock: { aheadMsMin, aheadMsMax },
})

const cases: readonly (readonly [claim: string, given: Case, findings: string, text?: RegExp])[] = [
  ['a sound cluster at all limits has no finding', {}, ''],
  [
    'a local cluster has only a note',
    { all: local, hasUsers: false, isNear: true },
    'note one-host n1,n2,n3',
  ],
  [
    'a local node has only a note',
    { names: 'n1', all: local, hasUsers: false, isNear: true },
    'note few-voters',
  ],

  [
    'an overdue backup has its age',
    { all: { with: { backup: { ageMs: 300_001, hasBackup: true } } } },
    'error backup-old n1,n2,n3',
    /the last 5 minutes/,
  ],
  [
    'a failed backup has its cause',
    { all: { with: { backup: { ageMs: 0, hasBackup: false, problem: 'no bucket' } } } },
    'warning backup-failing n1,n2,n3',
    /no bucket/,
  ],
  [
    'exposed listeners need users',
    { hasUsers: false },
    'error no-users n1,n2,n3',
    /client-urls, --listen-kafka/,
  ],
  [
    'client certificates do instead',
    { hasUsers: false, all: { with: { listeners: [listener('client', { checksCallers: true })] } } },
    '',
  ],
  [
    'one listener without TLS is named',
    { n2: { with: { listeners: [listener('client'), listener('redis', plain)] } } },
    'warning no-tls n2',
    /at --listen-redis-urls\./,
  ],
  [
    'TLS alone does not check peers',
    { n1: { with: { listeners: [listener('peer', { checksCallers: false })] } } },
    'error peers-unchecked n1',
  ],
  [
    'a name that begins like a loopback address is none',
    { n1: { with: { listeners: [listener('redis', { ...plain, host: '127.example' })] } } },
    'warning no-tls n1',
  ],
  ['a certificate expires', { n1: { with: { wallMs: 1 } } }, 'warning certificate n1', /in 29 days/],
  ['a certificate has expired', { n1: { with: { wallMs: 30 * dayMs + 1 } } }, 'error certificate n1'],

  ['two voters are too few', { names: 'n1 n2 d1' }, 'warning few-voters'],
  ['four voters are even', { names: 'n1 n2 n3 n4' }, 'warning even-voters'],
  ['learners and data nodes do not count', { names: 'n1 n2 n3 n4 d1', n1: { role: 'learner' } }, ''],
  [
    'two of three voters share a host',
    { n1: { host: 'n2' } },
    'warning one-host n1,n2',
    /host n2 would stop all data/,
  ],
  ['two of five may', { names: 'n1 n2 n3 n4 n5', n1: { host: 'n2' } }, ''],
  ['one zone may be intended', { all: { zone: 'a' } }, 'note one-zone n1,n2,n3'],
  [
    'a group in one of three zones is not',
    { names: 'n1 n2 n3 d1', n1: { zone: 'd1' }, groups: [group('n1 d1 n2'), group('n1 n2 n3')] },
    'warning one-zone n1,d1',
    /1 of 3 groups/,
  ],

  [
    'the address of a silent node is not judged',
    { n2: { facts: 'silent', version: '1.0', advertised: [told('etcd', '::')] } },
    'warning node-down n2',
  ],
  [
    'a node that is starting is not checked',
    { n1: { facts: 'old', version: '1.0' } },
    'warning node-unchecked n1; warning mixed-versions',
    /1.0 on n1; 2.0 on n2, n3/,
  ],
  ['the voters have no leader', { hasLeader: false }, 'error no-leader'],
  ['a group lacks a replica', { groups: [group('n1 n2 n3', { liveCopies: 2 })] }, 'warning replicas-missing'],
  [
    'its last known leader does not help without a majority',
    { groups: [group('n1 n2 n3', { liveCopies: 1 })] },
    'error group-offline; warning replicas-missing',
  ],
  ['timeouts differ', { n1: { with: { electionMs: 5_000 } } }, 'warning mixed-timeouts'],
  [
    'errors come first',
    { n1: { with: { notes: ['x'] } }, n2: { with: { alarms: ['noSpace'], problems: ['y'] } } },
    'error alarm n2; error problem n2; note flags n1',
  ],

  ['the data is in memory', { n1: { with: { fileSystem: 'memory' } } }, 'warning not-durable n1'],
  [
    'less than a tenth of a volume is free',
    { n1: { with: { volume: { freeBytes: 9, totalBytes: 100 } } } },
    'warning disk-space n1',
  ],
  [
    'the budget nears its reserve',
    { n1: { with: { budget: { freeBytes: 14, reserveBytes: 10 } } } },
    'warning disk-space n1',
  ],
  [
    'the budget is in its reserve',
    { n1: { with: { budget: { freeBytes: 9, reserveBytes: 10 } } } },
    'error disk-space n1',
  ],
  [
    'the keys near their quota',
    { n1: { with: { store: { usedBytes: 81, quotaBytes: 100 } } } },
    'warning quota n1',
  ],
  [
    'the job queues near their quota',
    { n1: { with: { jobs: { usedBytes: 81, quotaBytes: 100 } } } },
    'warning jobs-quota n1',
  ],
  [
    'the schema registry near its limit',
    { n1: { with: { schemas: { usedBytes: 81, quotaBytes: 100 } } } },
    'warning schemas n1',
  ],
  [
    'two syncs in a hundred are slow',
    { n1: { with: { syncCounts: [98, 0, 0, 0, 0, 0, 1, 1] } } },
    'warning slow-disk n1',
    /2 %/,
  ],
  ['a few slow syncs at the start say nothing', { n1: { with: { syncCounts: [50, 0, 0, 0, 0, 0, 9] } } }, ''],
  [
    'a disk that has just become slow is not excused by its past',
    { n1: { with: { syncCounts: [1e6, 0, 0, 0, 0, 0, 11], recentSyncCounts: [89, 0, 0, 0, 0, 0, 11] } } },
    'warning slow-disk n1',
    /11 %/,
  ],
  [
    'a fast disk may have a few slow syncs',
    { n1: { with: { syncCounts: [1e6, 0, 0, 0, 0, 0, 10], recentSyncCounts: [90, 0, 0, 0, 0, 0, 10] } } },
    '',
  ],
  [
    'a disk that was slow has recovered',
    { n1: { with: { syncCounts: [100, 0, 0, 0, 0, 0, 100], recentSyncCounts: [100] } } },
    '',
  ],
  [
    'writes are refused for lack of memory',
    { n1: { with: { refusingMemoryShare: 0.8 } } },
    'error memory n1',
    /80 %/,
  ],
  ['files were damaged', { n1: { with: { damagedFiles: 1 } } }, 'note damaged-files n1'],
  [
    'renewed TLS files are not in use',
    { n1: { with: { tlsProblem: 'no PEM' } } },
    'warning tls-files n1',
    /no PEM/,
  ],
  [
    'a certificate lacks an advertised host',
    { n1: { with: { uncertifiedHosts: ['10.0.0.1'] } } },
    'warning tls-files n1',
    /advertises 10\.0\.0\.1, which its certificate lacks/,
  ],

  [
    'a node is not ready',
    { n1: { with: { failedChecks: ['disk failed'] } } },
    'warning not-ready n1',
    /disk failed/,
  ],
  [
    'without a leader, none is',
    { all: { with: { failedChecks: ['x'] } }, hasLeader: false },
    'error no-leader',
  ],
  [
    'nodes cannot connect to a role process',
    { all: { with: { unreached: [{ name: 'n3/kafka-1', urls: ['https://n3:2480'], cause: 'refused' }] } } },
    'error peer-unreachable n1,n2,n3',
    /n3\/kafka-1 at https:\/\/n3:2480.*refused/,
  ],
  [
    'a restart of a process shows for an hour',
    {
      all: { with: { restarts: [{ process: 'main', count: 2, lastMs: -3_599_999, cause: 'it exited' }] } },
      n1: { with: { wallMs: 1, certificates: [] } },
    },
    'warning process-restarts n2,n3',
    /main was restarted 2 times/,
  ],
  [
    'the identity provider is gone',
    { n1: { with: { providerProblem: 'status 503' } } },
    'warning oidc-provider n1',
  ],
  [
    'a webhook fails',
    { n1: { with: { failingWebhooks: [{ name: 'mail', problem: 'x' }] } } },
    'warning webhook n1',
  ],
  [
    'a long transaction may be intended, up to ten minutes',
    {
      n1: {
        with: {
          transactions: [600_001, 60_001, 60_000].map((ageMs) => ({
            transactionalId: 'a',
            topics: ['b'],
            ageMs,
          })),
        },
      },
    },
    'warning transaction n1; note transaction n1',
  ],
  [
    'a restore was abandoned',
    { n1: { with: { unfinishedRestores: ['orders'] } } },
    'warning unfinished-restore n1',
    /orders/,
  ],
  ['a node is sick', { n1: { with: { sickness: ['slow-disk'] } } }, 'warning sick n1', /slow-disk/],
  ['nobody reads the metrics', { n1: { with: { unscrapedMs: 90_001 } } }, 'note not-scraped n1'],
  ['two releases have one version', { all: { commit: 'a' }, n1: { commit: 'b' } }, 'warning mixed-versions'],

  ['a clock is ahead', { n2: ahead(1_002) }, 'warning clocks n2,n1', /at least 1001 ms/],
  ['a slow response is no offset', { n2: ahead(-3_000, 2_000) }, ''],
  ['two clocks are off in opposite directions', { n1: ahead(-600), n2: ahead(600) }, 'warning clocks n2,n1'],
  [
    '--clock-error is a promise',
    { n2: ahead(60), all: { with: { clockErrorMs: 50 } } },
    'error clocks n2,n1',
  ],

  ['clients use inexact commands', { n1: { with: { inexactUses: ['LPOP'] } } }, 'warning redis-inexact n1'],
  [
    'Redis writes have one copy',
    { n1: { with: { alwaysWritable: { isAcknowledgedAlone: true } } } },
    'note redis-one-copy n1',
  ],

  [
    'a wildcard is no address',
    { n1: { advertised: [told('etcd', '0.0.0.0')] } },
    'error address-wildcard n1',
  ],
  [
    'loopback addresses fail between machines',
    { all: { advertised: [told('Kafka', '::1')] }, isNear: true },
    'warning address-loopback n1,n2,n3',
  ],
  [
    'only Kafka needs an address for each node',
    { all: { advertised: ['etcd', 'Redis', 'Kafka'].map((name) => told(name as 'etcd', 'balancer')) } },
    'error address-shared n1,n2,n3',
    /Kafka/,
  ],
]

for (const [claim, given, expected, text] of cases)
  test(claim, () => {
    const checkup = checkupOf(given)
    const findings = findingsOf(checkup, planAddresses(checkup, given.isNear === true).findings)
    assert.equal(
      findings.map(({ level, check, nodes }) => `${level} ${check} ${nodes}`.trim()).join('; '),
      expected,
    )
    if (text !== undefined) assert.match(findings.map(({ problem }) => problem).join(), text)
  })

test('what only a role process knows is a finding of its node', () => {
  const part: NodeFacts = {
    ...soundFacts,
    recentSyncCounts: [0, 0, 0, 0, 0, 0, 100],
    damagedFiles: 1,
    providerProblem: 'x',
    unreached: [{ name: 'n2', urls: [], cause: 'x' }],
    failingWebhooks: [{ name: 'mail', problem: 'x' }],
    transactions: [{ transactionalId: 'a', topics: [], ageMs: 1e6 }],
  }
  const findings = findingsOf(checkupOf({ n1: { with: factsOfProcesses(soundFacts, [part]) } }), [])
  assert.equal(
    findings.map(({ check }) => check).join(' '),
    'peer-unreachable slow-disk oidc-provider webhook transaction damaged-files',
  )
})

test('a short disk is reported with the writes that it refuses', () => {
  const problemAt = (freeBytes: number): string =>
    findingsOf(checkupOf({ n1: { with: { budget: { freeBytes, reserveBytes: 10 } } } }), [])[0]?.problem ?? ''
  assert.match(problemAt(10 * diskLevels.redisRefused), /^Producers are refused/)
  assert.match(problemAt(10 * diskLevels.redisRefused - 1), /^Producers and Redis writes are refused/)
})

test('a Sentinel is tried like any other address', () => {
  const { attempts } = planAddresses(
    checkupOf({ names: 'n1', n1: { sentinel: told('Redis Sentinel', 'n1') } }),
    false,
  )
  assert.equal(attempts.map(({ protocol }) => protocol).join(), 'etcd,Kafka,Redis Sentinel')
})

test('a loopback address is tried only on the machine of the cluster', () => {
  const attempts = (isNear: boolean): number =>
    planAddresses(checkupOf({ all: local }), isNear).attempts.length
  assert.deepEqual([attempts(true), attempts(false)], [3, 0])
})
