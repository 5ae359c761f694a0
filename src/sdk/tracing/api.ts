import { createRequire } from 'node:module'

export type Api = typeof import('@opentelemetry/api')

/** The global key under which all copies of version 1 of the API keep what a program has registered. */
const registry = Symbol.for('opentelemetry.js.api.1')
const shared = globalThis as { [registry]?: { readonly trace?: unknown } }

/** The API: undefined before the first attempt to load it, and null if the package is missing. */
let loaded: Api | null | undefined

/** Returns the API if the program has registered a tracer provider, which it may do at any time. */
export function findApi(): Api | undefined {
  if (shared[registry]?.trace === undefined) return undefined
  if (loaded === undefined) loaded = load()
  return loaded ?? undefined
}

/**
 * Loads the API. Bundlers and Jest see only a plain `require`, and accept a missing package inside `try`. An ES module has no
 * `require`.
 */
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
