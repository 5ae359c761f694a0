import { descriptorType } from './descriptor.ts'
import type { Declared, Field, Message, ProtoFile, Range, Scope } from './file.ts'
import { camelCase, isMapEntry, within } from './file.ts'
import { readOptions, writeOptions } from './options.ts'
import type { Types } from './types.ts'

/**
 * Returns the normal form of a file: full names, map fields without their entry messages, and a fixed order of everything but the
 * messages, whose indexes are in records.
 */
export function normalize(file: ProtoFile, types: Types): ProtoFile {
  const fullName = (name: string, scope: string): string => {
    const type = types.resolve(name, scope)
    return type.kind === 'message' || type.kind === 'enum' ? `.${type.name}` : name
  }
  const declared = <One extends Pick<Declared, 'options'>>(kind: string, one: One, scope: string): One => {
    if (one.options.length === 0) return one
    const type = descriptorType(types, `${kind}Options`)
    const { value, unknown } = readOptions(types, type, scope, one.options)
    const known = writeOptions(type, value).map((option) => {
      const needsDot = option.name.startsWith('(') && types.isShadowed(option.name.slice(1, -1), scope)
      return needsDot ? { ...option, name: `(.${option.name.slice(1)}` } : option
    })
    return { ...one, options: sorted([...known, ...unknown], ({ name }) => name) }
  }
  const field = (given: Field, scope: string): Field => {
    const jsonName = `"${camelCase(given.name)}"`
    const options = given.options.filter(({ name, value }) => name !== 'json_name' || value !== jsonName)
    const one = declared('Field', { ...given, options }, scope)
    const type = types.resolve(one.type, scope)
    if (type.kind !== 'message' || !type.isMapEntry)
      return {
        ...one,
        type: fullName(one.type, scope),
        extendee: one.extendee && fullName(one.extendee, scope),
      }
    const [key, value] = [...type.fields.values()].map((part) => part.type.name)
    return { ...one, label: undefined, keyType: key, type: fullName(value ?? '', '') }
  }
  const scoped = ({ messages, enums, extensions }: Scope, scope: string): Scope => ({
    messages: messages.filter((one) => !isMapEntry(one)).map((one) => message(one, within(scope, one.name))),
    enums: enums.map((one) => ({
      ...declared('Enum', one, scope),
      reserved: sortedRanges(one.reserved),
      // The first value stays first, because it is the default. The sort is stable, because the first name of a number is the one
      // shown.
      values: [...one.values.slice(0, 1), ...sorted(one.values.slice(1), ({ number }) => number)].map(
        (value) => declared('EnumValue', value, scope),
      ),
    })),
    extensions: extensions.map((one) => field(one, scope)),
  })
  const message = (one: Message, scope: string): Message => {
    const fields = sorted(one.fields, ({ number }) => number).map((each) => field(each, scope))
    const firsts = new Map(fields.toReversed().map(({ oneof, number }) => [oneof, number]))
    return {
      ...declared('Message', one, scope),
      ...scoped(one, scope),
      fields,
      oneofs: sorted(one.oneofs, ({ name }) => firsts.get(name) ?? 0).map((each) =>
        declared('Oneof', each, scope),
      ),
      reserved: sortedRanges(one.reserved),
      extensionRanges: sorted(one.extensionRanges, ([first]) => first),
    }
  }
  const scope = file.package
  return {
    ...declared('File', file, scope),
    ...scoped(file, scope),
    imports: sorted([...new Map(file.imports.map((one) => [one.path, one])).values()], ({ path }) => path),
    services: file.services.map((service) => ({
      ...declared('Service', service, scope),
      methods: service.methods.map((method) => ({
        ...declared('Method', method, scope),
        input: fullName(method.input, scope),
        output: fullName(method.output, scope),
      })),
    })),
  }
}

function sortedRanges(all: readonly (string | Range)[]): (string | Range)[] {
  const ranges = all.filter((one) => typeof one !== 'string')
  return [...sorted(ranges, ([first]) => first), ...all.filter((one) => typeof one === 'string').sort()]
}

function sorted<Item>(items: readonly Item[], keyOf: (item: Item) => string | number): Item[] {
  return items.toSorted((a, b) => Number(keyOf(a) > keyOf(b)) - Number(keyOf(a) < keyOf(b)))
}
