// Runs the conformance tests of the state store, see test/support/tables/conformance-support.ts.
import test from 'node:test'
import type { ConformanceCase, ConformanceMedium } from './tables/conformance-support.ts'

export type MediumUnderTest = Omit<ConformanceMedium, 'follow'> & { dispose(): Promise<void> }

/** Runs each case as a test with a new medium, and disposes of the medium afterwards. */
export function runConformance(
  label: string,
  cases: readonly ConformanceCase[],
  createMedium: () => Promise<MediumUnderTest>,
): void {
  for (const { name, run } of cases) {
    test(`${label}: ${name}`, async () => {
      const medium = await createMedium()
      try {
        const steps = run({ ...medium, follow })
        for (let step = steps.next(); step.done !== true;) step = steps.next(await step.value)
      } finally {
        await medium.dispose()
      }
    })
  }
}

function follow(promise: Promise<void>): { readonly done: boolean } {
  const state = { done: false }
  promise.then(
    () => {
      state.done = true
    },
    () => undefined,
  )
  return state
}
