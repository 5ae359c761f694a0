// Random programs give the same final results on our test driver and on that of Kafka Streams. SEED is the first, SEEDS how many.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { compileJava, kafkaVersion, mavenClassPath, toolHeap } from '../../../bench/kafka-java.ts'
import { type Case, caseOf } from './cases.ts'
import { ourResults } from './ours.ts'

const firstSeed = Number(process.env.SEED ?? 1)
const cases = Array.from({ length: Number(process.env.SEEDS ?? 300) }, (_, i) => caseOf(firstSeed + i))

const programOf = ({ steps, ending }: Case): string => [...steps, ending].map((step) => step.join(' ')).join()

function theirResults(directory: string): string[][] {
  const classPath = mavenClassPath('kafka-streams-test-utils', [
    `org.apache.kafka:kafka-streams-test-utils:${kafkaVersion}`,
    'org.slf4j:slf4j-nop:1.7.36',
  ])
  const run = compileJava(classPath, join(import.meta.dirname, 'Theirs.java'), directory)
  const lines = cases.map((each) => {
    const records = each.records.map(
      ({ topic, key, value, timeMs }) => `${topic} ${key ?? '-'} ${value ?? '-'} ${timeMs}`,
    )
    return `${programOf(each)}|${records.join()}\n`
  })
  const options = { input: lines.join(''), encoding: 'utf8', maxBuffer: 2 ** 30 } as const
  return execFileSync('java', [toolHeap, '-XX:TieredStopAtLevel=1', ...run, directory], options)
    .split('\n')
    .map((line) => (line === '' ? [] : line.split(',').sort()))
}

/** A late record can leave two sessions that touch, if it reaches one that has closed. The libraries differ in when that is. */
function keysWithTouchingSessions({ ending }: Case, results: readonly string[]): string[] {
  if (ending[0] !== 'session') return []
  const sessions = results.map((line) => line.split(' '))
  return sessions.flatMap(([key = '', , end], i) => {
    const [nextKey, nextStart] = sessions[i + 1] ?? []
    return nextKey === key && Number(nextStart) - Number(end) <= ending[1] ? key : []
  })
}

test('streams and batch jobs give the results of Kafka Streams', async (t) => {
  // In memory, because their driver syncs its stores after each record.
  const directory = mkdtempSync('/dev/shm/quorate-streams-')
  t.after(() => rmSync(directory, { recursive: true }))
  const theirs = theirResults(directory)
  const counts = { results: 0, withLateRecords: 0, keysLeftOut: 0 }
  for (const [i, each] of cases.entries()) {
    const label = `SEED=${each.seed} SEEDS=1: ${programOf(each)}`
    const ours = await ourResults(each, false)
    const leftOut = new Set(
      each.hasLate ? [ours, theirs[i] ?? []].flatMap((lines) => keysWithTouchingSessions(each, lines)) : [],
    )
    const compared = (lines: readonly string[] = []): string[] =>
      lines.filter((line) => !leftOut.has(line.split(' ')[0] ?? ''))
    assert.deepEqual(compared(ours), compared(theirs[i]), label)
    if (each.hasLate) counts.withLateRecords++
    else assert.deepEqual(await ourResults(each, true), ours, `${label}, as a batch job`)
    counts.results += compared(ours).length
    counts.keysLeftOut += leftOut.size
  }
  t.diagnostic(`${cases.length} programs: ${JSON.stringify(counts)}`)
  assert.ok(counts.results > 0)
})
