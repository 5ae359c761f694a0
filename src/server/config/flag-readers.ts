/** Reads the text of one flag as a typed value. Error `flag-invalid` names the flag and the values that it accepts. */
import type { Address } from '../../base/io/index.ts'
import { readDurationMs, readSize } from '../../base/util/index.ts'
import { parseAddress, urlOf } from '../../replication/groups/index.ts'
import { type ClientAddress, parseClientUrl } from './advertised-urls.ts'
import { type FlagName, type FlagValues, invalid, listOf } from './flags.ts'
import { readWhole } from './go-values.ts'

/** The longest delay of a timer in Node. */
export const timerMsMax: number = 2 ** 31 - 1

export function number(values: FlagValues, name: FlagName, min: number, max: number): number {
  const value = readWhole(values[name])
  if (value === undefined || value < min || value > max) {
    throw invalid(values, name, `must be a whole number from ${min} to ${max}, not "${values[name]}"`)
  }
  return value
}

export function size(values: FlagValues, name: FlagName, min: number, max: number): number {
  const bytes = readWhole(values[name]) ?? readSize(values[name]) ?? -1
  if (bytes >= min && bytes <= max) return bytes
  throw invalid(
    values,
    name,
    `must be a size such as 2MiB, from ${min} to ${max} bytes, not "${values[name]}"`,
  )
}

export function milliseconds(values: FlagValues, name: FlagName, min: number, max: number): number {
  const ms = readWhole(values[name]) ?? readDurationMs(values[name]) ?? -1
  if (Number.isInteger(ms) && ms >= min && ms <= max) return ms
  throw invalid(
    values,
    name,
    `must be from ${min} to ${max} milliseconds, such as 500 or 1s, not "${values[name]}"`,
  )
}

export function duration(values: FlagValues, name: FlagName): number {
  const ms = readDurationMs(values[name])
  if (ms === undefined || ms < 0) {
    throw invalid(values, name, `must be a duration such as 10s, 5m or 1h30m, not "${values[name]}"`)
  }
  return ms
}

export function choice<Choice extends string>(
  values: FlagValues,
  name: FlagName,
  choices: readonly Choice[],
): Choice {
  const found = choices.find((candidate) => candidate === values[name])
  if (found === undefined) {
    throw invalid(values, name, `must be one of ${choices.join(', ')}, not "${values[name]}"`)
  }
  return found
}

export function pairs(values: FlagValues, name: FlagName): [string, string][] {
  return listOf(values, name).map((part) => {
    const at = part.indexOf('=')
    if (at <= 0) throw invalid(values, name, `"${part}" must have the form NAME=URL`)
    return [part.slice(0, at), part.slice(at + 1)]
  })
}

export function urls(values: FlagValues, name: FlagName): string[] {
  return listOf(values, name).map((text) => readUrl(values, name, text))
}

/** URLs for clients without duplicates. */
export function clientUrls(values: FlagValues, name: FlagName): ClientAddress[] {
  const all = listOf(values, name).map((text) =>
    parseClientUrl(/^unixs?:./i.test(text) ? text : readUrl(values, name, text)),
  )
  return [...new Map(all.map((address) => [urlOf(address), address])).values()]
}

/**
 * Checks a URL and returns it with its scheme in lower case. The rest keeps its spelling: member ids are derived from this text
 * and must be the same in every release.
 */
export function readUrl(values: FlagValues, name: FlagName, text: string): string {
  const url = text.trim().replace(/^https?:/i, (scheme) => scheme.toLowerCase())
  if (!/^https?:\/\//.test(url)) throw invalid(values, name, `"${url}" must have the form http://host:port`)
  address(values, name, url)
  return url
}

export function address(values: FlagValues, name: FlagName, text: string): Address {
  try {
    return parseAddress(text)
  } catch (error) {
    throw invalid(values, name, error instanceof Error ? error.message : String(error))
  }
}
