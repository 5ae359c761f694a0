// Decides whether checks notice a bug. A failure counts only if the same test, seed or sweep passes without the bug.
import type { Mutant } from './catalogue.ts'
import { type Check, type Failure, type Result, runCheck } from './checks.ts'
import type { Noticed } from './order.ts'
import type { Tree } from './tree.ts'

export interface Outcome {
  /** `broken`: the mutant is useless, because the program does not start, or fails with a type or syntax error. */
  readonly verdict: 'noticed' | 'missed' | 'broken' | 'unavailable'
  readonly failure?: Failure
  /** What needs a look, such as failures that do not count. */
  readonly remarks: readonly string[]
  /** The entry for noticed.json. */
  readonly noticed: Noticed
}

/** The results without a bug. Many mutants share a check, which then runs once. */
const unchangedResults = new Map<string, Promise<Result>>()

/** Runs the checks in order until one notices the bug. `before` is the entry of the last run in noticed.json. */
export async function judge(
  tree: Tree,
  mutant: Mutant,
  checks: readonly Check[],
  before: Noticed,
): Promise<Outcome> {
  const runPlanted = (check: Check): Promise<Result> => tree.withBug(mutant, () => runCheck(tree, check))
  const remarks: string[] = []
  let noticed = before
  for (const check of checks) {
    const result = await runPlanted(check)
    if (result.kind === 'broken' || result.kind === 'unavailable')
      return { verdict: result.kind, remarks: [result.facts], noticed: {} }
    // A time limit proves nothing, because the machine may be busy.
    if (result.kind === 'hung') remarks.push(`does not count, as it reached the time limit: ${result.facts}`)
    if (result.kind !== 'failed') {
      if (check.by === 'simulator') noticed = { ...noticed, simulator: verdictOfClean(check.seed, result) }
      continue
    }
    if (/\b(TypeError|ReferenceError|SyntaxError)\b/.test(result.facts))
      return { verdict: 'broken', remarks: [result.title, result.facts], noticed: {} }
    // A test must fail twice, because a flaky test proves nothing. The last run counts as the first time.
    const isNewTest = check.by === 'tests' && result.title !== before.tests
    if (isNewTest && (await runPlanted(result.check)).kind !== 'failed') {
      remarks.push(`does not count, as it failed only once: ${result.title}`)
      continue
    }
    const unchanged = await runUnchanged(tree, result.check)
    if (unchanged.kind === 'passed')
      return { verdict: 'noticed', failure: result, remarks, noticed: withFailure(noticed, check, result) }
    remarks.push(`does not count, as it does not pass without the bug: ${result.title}: ${unchanged.facts}`)
  }
  return {
    verdict: 'missed',
    remarks,
    noticed: { simulator: noticed.simulator?.noticed ? undefined : noticed.simulator },
  }
}

function runUnchanged(tree: Tree, check: Check): Promise<Result> {
  const key = JSON.stringify(check)
  const result = unchangedResults.get(key) ?? runCheck(tree, check)
  unchangedResults.set(key, result)
  return result
}

/** A single seed that passes says nothing about the others. */
function verdictOfClean(seed: number | undefined, result: Result): Noticed['simulator'] {
  if (seed !== undefined || result.kind !== 'passed') return undefined
  return { simulatedSeconds: Math.round((result.simulatedMs ?? 0) / 1000) }
}

function withFailure(before: Noticed, started: Check, { check, title, simulatedMs = 0 }: Failure): Noticed {
  if (check.by === 'tests') return { ...before, tests: title }
  if (check.by === 'kernel') return { ...before, kernel: title }
  // A single seed does not tell how long the seeds before it take.
  const isSingle = started.by === 'simulator' && started.seed !== undefined
  const simulatedSeconds = isSingle
    ? (before.simulator?.simulatedSeconds ?? 0)
    : Math.round(simulatedMs / 1000)
  return { ...before, simulator: { simulatedSeconds, noticed: { seed: check.seed ?? 0, promise: title } } }
}
