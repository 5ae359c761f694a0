// Runs the standard seeds of its tree, or one of them, until a seed breaks a promise. Prints JSON lines.
// `checks.ts` starts it in a copy of the tree: seeds.ts COUNT [SEED]
import { drawOptions, simulate, startQuorate } from '../../src/testing/simulator/index.ts'

const [count = 0, only] = process.argv.slice(2).map(Number)
const thinkMsMin = 30

/** Printed at the start of a seed and, with the other fields, at its end. */
export interface SeedReport {
  readonly seed: number
  readonly simulatedMs?: number
  /** The first broken promise. */
  readonly broken?: { readonly promise: string; readonly facts: string } | undefined
}

function report(line: SeedReport): void {
  process.stdout.write(`${JSON.stringify(line)}\n`)
}

/** Skips seeds whose clients hardly pause: they take most of the time and notice the fewest bugs. */
function nextSeed(after: number): number {
  let next = after + 1
  while (drawOptions(next).thinkMs < thinkMsMin) next++
  return next
}

let seed = 0

// An uncaught exception would end a real server, so it ends the run.
process.on('uncaughtException', (error) => {
  const facts = error.stack ?? String(error)
  report({ seed, broken: { promise: 'the program does not crash', facts } })
  process.exit(0)
})

for (let done = 0; done < count; done++) {
  seed = nextSeed(seed)
  if (only !== undefined && seed !== only) continue
  report({ seed })
  const result = await simulate(seed, startQuorate, drawOptions(seed))
  const [broken] = result.violations
  report({ seed, simulatedMs: result.virtualMs, broken })
  if (broken !== undefined) break
}
