// Debian's package index as records, and the result that a plain loop computes from it.
import type { NewRecord } from '../../../src/index.ts'
import { type DebianPackage, readPackages } from '../packages.ts'

export interface PackageIndex {
  readonly count: number
  /** The records from one number up to another. Each copy of the index has keys of its own, so state grows with the input. */
  records(first: number, end: number): Iterable<NewRecord<string>>
  /** "DEPENDENTS SIZE" by key. */
  readonly expected: ReadonlyMap<string, string>
}

/** The index is repeated or cut to this size. */
export async function loadIndex(bytes: number): Promise<PackageIndex> {
  const packages: (DebianPackage & { readonly stanza: string })[] = []
  for await (const found of readPackages(Number.POSITIVE_INFINITY))
    packages.push({ ...found, stanza: found.fields.map(({ name, value }) => `${name}: ${value}`).join('\n') })
  const at = (number: number) => ({
    copy: Math.floor(number / packages.length),
    ...(packages[number % packages.length] as (typeof packages)[number]),
  })
  const sizes = new Map<string, string>()
  const counts = new Map<string, number>()
  let count = 0
  for (let total = 0; total < bytes; count++) {
    const { copy, name, fields, stanza } = at(count)
    total += stanza.length
    sizes.set(`${copy}/${name}`, fields.find((field) => field.name === 'Installed-Size')?.value ?? '0')
    const lists = fields.filter((field) => field.name === 'Depends' || field.name === 'Pre-Depends')
    const alternatives = lists.flatMap(({ value }) => value.split(/[,|]/))
    for (const key of new Set(alternatives.map((each) => `${copy}/${each.trim().split(/[ :(]/)[0]}`)))
      counts.set(key, (counts.get(key) ?? 0) + 1)
  }
  const joined = [...counts].filter(([key]) => sizes.has(key))
  return {
    count,
    *records(first, end) {
      for (let number = first; number < end; number++) {
        const { copy, name, stanza } = at(number)
        yield { key: `${copy}/${name}`, value: stanza }
      }
    },
    expected: new Map(joined.map(([key, dependents]) => [key, `${dependents} ${sizes.get(key)}`])),
  }
}
