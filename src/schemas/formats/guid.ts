import type { SchemaReference } from '../values/index.ts'

/** Returns the GUID of a schema: the hash by which a header of a record can name it, as Confluent's registry computes it. */
export function guidOf(text: string, references: readonly SchemaReference[]): string {
  const hash = process.getBuiltinModule('node:crypto').createHash('md5').update(text)
  for (const { name, subject, version } of references) {
    const number = Buffer.alloc(4)
    number.writeInt32BE(version)
    hash.update(name).update(subject).update(number)
  }
  return hash.digest('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}
