import { QuorateError, readDurationMs, readSize } from '../../base/util/index.ts'
import { namedValues } from '../shared/client-arguments.ts'

/**
 * Parses arguments of the form NAME=VALUE. Servers take only numbers, so a value with a unit is converted if the name has
 * the word `ms` or `bytes`. Error: `flag-invalid`.
 */
export function settingsOf(texts: readonly string[]): ReadonlyMap<string, string> {
  return new Map([...namedValues(texts)].map(([name, value]) => [name, withoutUnit(name, value)]))
}

function withoutUnit(name: string, value: string): string {
  const unit = name.split('.').find((word) => word === 'ms' || word === 'bytes')
  if (unit === undefined || !/\p{L}/u.test(value)) return value
  const number = (unit === 'ms' ? readDurationMs : readSize)(value.trim()) ?? -1
  // A negative result is refused, because the server would take it for "no limit".
  if (number >= 0 && Number.isSafeInteger(number)) return String(number)
  const forms =
    unit === 'ms'
      ? 'milliseconds, or a duration such as 30s, 12h or 7d'
      : 'bytes, or a size such as 500MB or 1GiB'
  throw new QuorateError('flag-invalid', `${name} is "${value}", but must be a whole number of ${forms}`)
}
