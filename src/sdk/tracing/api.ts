import { createRequire } from 'node:module'

export type Api = typeof import('@opentelemetry/api')

/** Where all copies of the API's version 1 keep what a program has registered. */
const registry = Symbol.for('opentelemetry.js.api.1')
const shared = globalThis as { [registry]?: { readonly trace?: unknown } }

/** Null: the package is missing. */
let loaded: Api | null | undefined

/** Undefined unless the program has registered a tracer provider, which it may do at any time. */
export function findApi(): Api | undefined {
  if (shared[registry]?.trace === undefined) return undefined
  if (loaded === undefined) loaded = load()
  return loaded ?? undefined
}

/** Bundlers and Jest see only a plain `require`, and accept a missing package inside `try`. An ES module has none. */
function load(): Api | null {
  try {
    return typeof require === 'function'
      ? require('@opentelemetry/api')
      : createRequire(import.meta.filename)('@opentelemetry/api')
  } catch {
    process.emitWarning(
      'records and jobs are not traced: quorate cannot load @opentelemetry/api',
      'QuorateWarning',
    )
    return null
  }
}
