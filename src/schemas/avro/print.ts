import { printJson, schemaLimits, Walk } from '../values/index.ts'
import { type AvroType, type Field, lastName, namespaceOf, primitives } from './types.ts'

/**
 * What the printer sorts. `attributes`: aliases, and the attributes that Avro does not define. `all`: also the keys of every
 * object.
 */
type Sorting = 'nothing' | 'attributes' | 'all'

/** The JSON of a type, with its attributes in the order of Java's library. Types in `imported` appear only by name. */
export function printAvro(root: AvroType, imported: Iterable<string>, sorting: Sorting): string {
  const isSorted = sorting !== 'nothing'
  const known = new Set(imported)
  const walk = new Walk()
  const aliasesOf = (aliases: readonly string[]): string[] | undefined => {
    const distinct = [...new Set(aliases)]
    return distinct.length === 0 ? undefined : isSorted ? distinct.sort() : distinct
  }
  const fieldJson = (field: Field, namespace: string): unknown => {
    const { name, doc, order } = field
    walk.enter(name)
    const type = typeJson(field.type, namespace)
    walk.leave()
    const aliases = aliasesOf(field.aliases)
    return { name, type, doc, default: field.default, order, aliases, ...sorted(field.attributes) }
  }
  const sorted = (attributes: object): object =>
    isSorted
      ? Object.fromEntries(Object.entries(attributes).sort(([a], [b]) => (a < b ? -1 : 1)))
      : attributes
  const typeJson = (type: AvroType, outer: string): unknown => {
    walk.descend()
    const json = ownJson(type, outer)
    walk.ascend()
    return json
  }
  const ownJson = (type: AvroType, outer: string): unknown => {
    const attributes = sorted(type.attributes)
    if (type.kind === 'union') return type.branches.map((branch) => typeJson(branch, outer))
    if ('items' in type) {
      const items = typeJson(type.items, outer)
      return { type: type.kind, [type.kind === 'map' ? 'values' : 'items']: items, ...attributes }
    }
    if (!('name' in type))
      return Object.keys(attributes).length === 0 ? type.kind : { type: type.kind, ...attributes }
    if (known.has(type.name)) {
      if (primitives.some((primitive) => primitive === lastName(type.name))) return type.name
      return relative(type.name, outer, known.has(`${outer}.${type.name}`) ? '.' : '')
    }
    known.add(type.name)
    const namespace = namespaceOf(type.name)
    return {
      type: type.kind === 'record' && type.isError ? 'error' : type.kind,
      name: lastName(type.name),
      namespace: namespace === outer ? undefined : namespace,
      doc: type.doc,
      ...(type.kind === 'record' && {
        fields: [...type.fields.values()].map((f) => fieldJson(f, namespace)),
      }),
      ...(type.kind === 'enum' && { symbols: type.symbols, default: type.default }),
      ...(type.kind === 'fixed' && { size: type.size }),
      ...attributes,
      aliases: aliasesOf(type.aliases.map((alias) => relative(alias, namespace, '.'))),
    }
  }
  return printJson(typeJson(root, ''), {
    isSorted: sorting === 'all',
    lengthMax: 4 * schemaLimits.textBytesMax,
  })
}

function relative(name: string, namespace: string, withoutNamespace: string): string {
  if (namespaceOf(name) === namespace) return lastName(name)
  return name.includes('.') ? name : withoutNamespace + name
}
