import assert from 'node:assert/strict'
import test from 'node:test'
import { Deliveries, Registers } from './ledger.ts'
import type { Plan } from './plan.ts'
import { judge, type Measure, type Sample } from './verdict.ts'

const mebibyte = 1024 * 1024
const plan: Plan = {
  durationMs: 4_000,
  volumeBytes: 100,
  turnovers: 20,
  growthMax: 1.1,
  restarted: ['n3'],
  restartMeasure: 'restart time',
  variables: {},
}
const units: Partial<Record<Measure, number>> = {
  'open files': 1,
  steps: 1,
  'restart time': 1,
  'restart work': 1,
  age: 1_000,
}
const ofProcesses = ['resident memory', 'live memory', 'open files']
const steady = [
  ...['n1', 'n2', 'n3'].flatMap((node) => [...ofProcesses, 'disk'].map((measure) => `${node}: ${measure}`)),
  ...[...ofProcesses, 'store'].map((measure) => `backup: ${measure}`),
  ...['n3: restart time', 'backup: age', 'locks: steps'],
].map((name) => [name, '10 | 10 | 10 | 10'])

/** Each series has its values by quarters. Those that are not named are steady. */
function violationsOf(
  series: Record<string, string>,
  writtenBytes = 2_000,
  judged = plan,
): readonly string[] {
  const all: Record<string, string> = { ...Object.fromEntries(steady), ...series }
  const samples = Object.entries(all).flatMap(([name, text]): Sample[] => {
    const [subject, measure] = name.split(': ') as [string, Measure]
    return text.split('|').flatMap((values, quarter) =>
      (values.match(/[\d.]+/g) ?? []).map((value, i) => ({
        atMs: 1_000 * quarter + i + 1,
        subject,
        measure,
        value: Number(value) * (units[measure] ?? mebibyte),
      })),
    )
  })
  return judge(judged, { samples, writtenBytes, activities: [{ name: 'locks', stepsPerSecond: 10 }] })
    .violations
}

const cases: Record<string, readonly [series: Record<string, string>, ...violations: string[]]> = {
  'a steady cluster passes': [{}],
  'the first quarter may fill caches': [{ 'n1: resident memory': '1 5 | 10 | 10 | 10' }],
  'a tenth more passes': [{ 'n1: disk': '10 | 10 | 10 | 11' }],
  'a log that grows and is released passes': [{ 'n1: disk': '5 15 | 5 15 5 15 | 5 15 | 15 5 15 5' }],
  'memory that requests hold for a moment passes': [{ 'backup: live memory': '10 | 10 10 | 10 | 80 10' }],
  'a disk that grows fails, also on a restarted node': [
    { 'n3: disk': '10 | 20 | 30 | 40' },
    'n3: disk went from 20.0 MiB to 40.0 MiB, 2.00 times',
  ],
  'a leak fails on each node that is never restarted': [
    { 'n1: live memory': '10 | 10 | 11 | 11.2', 'n2: open files': '90 | 100 | 110 | 120' },
    'n1: live memory went from 10.0 MiB to 11.2 MiB, 1.12 times',
    'n2: open files went from 100.0 to 120.0, 1.20 times',
  ],
  'the memory of a restarted node says nothing': [{ 'n3: resident memory': '10 | 10 | 10 | 20' }],
  'the backup is judged with its process and its store': [
    { 'backup: resident memory': '10 | 10 | 10 | 15', 'backup: store': '10 | 20 | 30 | 40' },
    'backup: resident memory went from 10.0 MiB to 15.0 MiB, 1.50 times',
    'backup: store went from 20.0 MiB to 40.0 MiB, 2.00 times',
  ],
  'a restart that the machine delays passes': [{ 'n3: restart time': '3 | 3 3 | 3 | 9 3' }],
  'restarts that all take longer fail': [
    { 'n3: restart time': '3 | 3 9 | 4 | 6 7' },
    'n3: restart time went from 3.0 to 6.0, 2.00 times',
  ],
  'one fast restart at first passes': [{ 'n3: restart time': '8 | 6 8 8 8 8 8 | 8 | 8 8 8 8 8 8' }],
  'one fast restart at the end hides no growth': [
    { 'n3: restart time': '6 | 6 6 6 6 | 7 | 6 8 8 8' },
    'n3: restart time went from 6.0 to 7.0, 1.17 times',
  ],
  'a measure without samples fails': [
    { 'n3: restart time': '3 | 3 | 3 |' },
    'n3: restart time: the second or the last quarter has no sample',
  ],
  'a load that slows down fails': [
    { 'locks: steps': '10 | 5 5 | 10 | 4 3' },
    'locks: 7 of 10 steps succeeded in quarter 4',
  ],
  'a load that never works fails': [
    { 'locks: steps': '0 | 0 | 0 | 0' },
    'locks: 0 of 10 steps succeeded in quarter 2',
    'locks: 0 of 10 steps succeeded in quarter 4',
  ],
  'a backup that stands still fails': [{ 'backup: age': '5 | 5 | 40 80 | 5' }, 'backup: it was 80 s behind'],
  'a backup without an age fails': [{ 'backup: age': '5 | | |' }, 'backup: no node told its age'],
}

for (const [name, [series, ...violations]] of Object.entries(cases))
  test(name, () => assert.deepEqual(violationsOf(series), violations))

test('a run that has written too little fails', () => {
  assert.deepEqual(violationsOf({}, 1_900), ['the clients wrote 19.0 times a volume, not 20 times'])
})

test('a short run judges the work of its restarts', () => {
  const short: Plan = { ...plan, restartMeasure: 'restart work' }
  assert.deepEqual(violationsOf({ 'n3: restart work': '6 | 5 7 | 6 | 7 5' }, 2_000, short), [])
  assert.deepEqual(violationsOf({ 'n3: restart work': '6 | 5 7 | 7 | 5 11' }, 2_000, short), [
    'n3: restart work went from 6.0 to 8.0, 1.33 times',
  ])
})

test('a register may have a later write than the acknowledged one, but no earlier one', () => {
  const registers = new Registers()
  for (const name of ['same', 'later', 'earlier', 'gone', 'expired']) registers.acknowledge(name, 5)
  registers.forget('expired')
  assert.deepEqual(registers.losses(new Map(Object.entries({ same: 5, later: 6, earlier: 4 }))), [
    'earlier had 4 after 5 was acknowledged',
    'gone had nothing after 5 was acknowledged',
  ])
})

test('a write that overwrites a register does not hide a loss', () => {
  const registers = new Registers()
  registers.acknowledge('a', 1, { number: undefined })
  registers.acknowledge('a', 2, { number: 1 })
  registers.acknowledge('a', 3, { number: 1 })
  assert.deepEqual(registers.losses(new Map([['a', 3]])), ['a had 1 after 2 was acknowledged'])
})

test('a job is missing if it was acknowledged and no worker got it', async () => {
  const deliveries = new Deliveries()
  await deliveries.send(1, async () => deliveries.receive(1))
  await assert.rejects(deliveries.send(2, () => Promise.reject(new Error('refused'))))
  await deliveries.send(3, async () => undefined)
  assert.deepEqual(deliveries.missing, [3])
})
