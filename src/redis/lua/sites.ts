/**
 * A site describes an operator for error messages: its location, such as `user_script:1`, then the names of its operands, such as
 * `local 'x'`, each after a `|`. Library functions have the site ''.
 */
import { LuaError, typeName, type Value } from './values.ts'

export function locationOf(site: string): string {
  const end = site.indexOf('|')
  return end < 0 ? site : site.slice(0, end)
}

export function errorAt(site: string, text: string): LuaError {
  const location = locationOf(site)
  return new LuaError(location === '' ? text : `${location}: ${text}`, location)
}

/** Describes an operand of a site for an error message. `operand` counts from 1. */
export function describe(value: Value, site: string, operand: number): string {
  const name = site.split('|')[operand]
  return name ? `${name} (a ${typeName(value)} value)` : `a ${typeName(value)} value`
}

/** Returns the name under which a function was called at a site. */
export function calleeOf(site: string): { readonly name: string; readonly isMethod: boolean } {
  const [, kind, name = '?'] = /\|(\w+) '([^|]*)'/.exec(site) ?? []
  return { name, isMethod: kind === 'method' }
}
