// A reporter for node:test that prints a JSON line when a top-level test starts or ends. `checks.ts` reads the lines.
import { flushCompileCache } from 'node:module'
import type { TestEvent } from 'node:test/reporters'

export interface TestReport {
  readonly name: string
  readonly state: 'started' | 'passed' | 'failed'
  readonly error?: string | undefined
}

export default async function* report(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  // A test whose subtest fails has no error of its own.
  let firstError: string | undefined
  for await (const event of events) {
    if (event.type === 'test:dequeue' && event.data.nesting === 0) {
      // The process is killed at its first failure, and Node would save the cache only at the exit.
      flushCompileCache()
      yield lineOf({ name: event.data.name, state: 'started' })
    } else if (event.type === 'test:pass' && event.data.nesting === 0 && !event.data.skip) {
      yield lineOf({ name: event.data.name, state: 'passed' })
    } else if (event.type === 'test:fail' && !event.data.todo) {
      const { cause, message } = event.data.details.error
      firstError ??= cause instanceof Error ? (cause.stack ?? cause.message) : message
      if (event.data.nesting === 0)
        yield lineOf({ name: event.data.name, state: 'failed', error: firstError })
    }
  }
}

function lineOf(report: TestReport): string {
  return `\nreport ${JSON.stringify(report)}\n`
}
