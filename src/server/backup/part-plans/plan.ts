import { bytesFromLatin1, utf8Decode } from '../../../base/util/index.ts'

export interface Plan {
  /** For the operator: what the part has, and what happens to the target. */
  readonly lines: readonly string[]
  readonly warnings: readonly string[]
  /** Why nothing may be changed, with the remedy. */
  readonly refusal: string | undefined
  /** The target has the part already. */
  readonly isDone: boolean
}

export interface PlanOptions {
  /** What happens to a target that has other data: the restore is refused, that data is deleted, or it stays. */
  readonly onConflict: 'refuse' | 'replace' | 'keep'
}

const shownMax = 10
const nameLengthMax = 100

export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}

export function sizeText(bytes: number): string {
  const [unit, name] = bytes >= 1e9 ? [1e9, 'GB'] : bytes >= 1e6 ? [1e6, 'MB'] : [1e3, 'kB']
  return bytes < 1e3 ? counted(bytes, 'byte') : `${(bytes / unit).toFixed(1)} ${name}`
}

/** Returns a name for display, decoded as UTF-8 and shortened. `name` has a character for each byte. */
export function shownName(name: string): string {
  const text = utf8Decode(bytesFromLatin1(name)) ?? name
  return text.length > nameLengthMax ? `${text.slice(0, nameLengthMax)}...` : text
}

/** The first few of `count` names. */
export function listed(names: readonly string[], count: number = names.length): string {
  const shown = names.slice(0, shownMax)
  return shown.join(', ') + (count > shown.length ? ` and ${count - shown.length} more` : '')
}
