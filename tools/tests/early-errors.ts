// Prints the error of a test when it fails. The reporter does so only when the process ends, which can be an hour later.
// Load it with `--import`.
import { afterEach, type TestContext } from 'node:test'

afterEach((context) => {
  const { error, fullName } = context as TestContext & { readonly error?: Error | null }
  if (error) console.error(`${fullName}:`, error.cause ?? error)
})
