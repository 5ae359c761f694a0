/** The files that a schema may import without a reference, as with Confluent. Their options are left out. */
import protobuf from 'protobufjs'
import api from 'protobufjs/google/protobuf/api.json' with { type: 'json' }
import descriptor from 'protobufjs/google/protobuf/descriptor.json' with { type: 'json' }
import sourceContext from 'protobufjs/google/protobuf/source_context.json' with { type: 'json' }
import type from 'protobufjs/google/protobuf/type.json' with { type: 'json' }
import type { ProtoFile } from './file.ts'
import { parseProto, readShipped } from './parse.ts'

export const descriptorPath = 'google/protobuf/descriptor.proto'

const imports = (...names: string[]): string =>
  names.map((name) => `import "google/protobuf/${name}.proto";`).join('')
const message = (name: string, ...fields: string[]): string =>
  `message ${name} { ${fields.map((field, i) => `${field} = ${i + 1};`).join(' ')} }`
const enumeration = (name: string, symbols: string): string =>
  `enum ${name} { ${symbols
    .split(' ')
    .map((symbol, i) => `${symbol} = ${i};`)
    .join(' ')} }`
const all = (kind: string, names: string): string[] => names.split(' ').map((name) => `${kind} ${name}`)
const meta = (owner: string, name: string): string =>
  `extend google.protobuf.${owner}Options { Meta ${name}_meta = 1088; }`

/** Returns the declarations of a well-known file. `path` is without ".proto", and its folder is the package. */
function declarationsOf(path: string): string[] | undefined {
  const declarations: Record<string, string[]> = {
    'confluent/meta': [
      imports('descriptor'),
      message(
        'Meta',
        'string doc',
        'map<string, string> params',
        'repeated string tags',
        'repeated Rule rules',
      ),
      message('Rule', ...all('string', 'name doc expr sql')),
      ...['File', 'Message', 'Field', 'Enum'].map((owner) => meta(owner, owner.toLowerCase())),
      meta('EnumValue', 'enum_value'),
    ],
    'confluent/type/decimal': [message('Decimal', 'bytes value', 'uint32 precision', 'int32 scale')],
    'confluent/type/variant': [message('Variant', 'bytes metadata', 'bytes value')],
    'google/type/calendar_period': [
      enumeration('CalendarPeriod', 'CALENDAR_PERIOD_UNSPECIFIED DAY WEEK FORTNIGHT MONTH QUARTER HALF YEAR'),
    ],
    'google/type/color': [
      imports('wrappers'),
      message('Color', ...all('float', 'red green blue'), 'google.protobuf.FloatValue alpha'),
    ],
    'google/type/date': [message('Date', ...all('int32', 'year month day'))],
    'google/type/datetime': [
      imports('duration'),
      message('DateTime', ...all('int32', 'year month day hours minutes seconds nanos')).replace(
        /}$/,
        'oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; } }',
      ),
      message('TimeZone', 'string id', 'string version'),
    ],
    'google/type/dayofweek': [
      enumeration(
        'DayOfWeek',
        'DAY_OF_WEEK_UNSPECIFIED MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY',
      ),
    ],
    'google/type/decimal': [message('Decimal', 'string value')],
    'google/type/expr': [message('Expr', ...all('string', 'expression title description location'))],
    'google/type/fraction': [message('Fraction', ...all('int64', 'numerator denominator'))],
    'google/type/interval': [
      imports('timestamp'),
      message('Interval', ...all('google.protobuf.Timestamp', 'start_time end_time')),
    ],
    'google/type/latlng': [message('LatLng', ...all('double', 'latitude longitude'))],
    'google/type/money': [message('Money', 'string currency_code', 'int64 units', 'int32 nanos')],
    'google/type/month': [
      enumeration(
        'Month',
        'MONTH_UNSPECIFIED JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER',
      ),
    ],
    'google/type/phone_number': [
      `message PhoneNumber { ${message('ShortCode', ...all('string', 'region_code number'))}`,
      'oneof kind { string e164_number = 1; ShortCode short_code = 2; } string extension = 3; }',
    ],
    'google/type/postal_address': [
      message(
        'PostalAddress',
        'int32 revision',
        ...all(
          'string',
          'region_code language_code postal_code sorting_code administrative_area locality sublocality',
        ),
        ...all('repeated string', 'address_lines recipients'),
        'string organization',
      ),
    ],
    'google/type/quaternion': [message('Quaternion', ...all('double', 'x y z w'))],
    'google/type/timeofday': [message('TimeOfDay', ...all('int32', 'hours minutes seconds nanos'))],
  }
  return declarations[path]
}

const files = new Map<string, ProtoFile>()

export function wellKnownFile(path: string): ProtoFile | undefined {
  const file = files.get(path) ?? read(path)
  if (file !== undefined) files.set(path, file)
  return file
}

function read(path: string): ProtoFile | undefined {
  const [, folder = '', name = ''] = /^([a-z/]+)\/(\w+)\.proto$/.exec(path) ?? []
  const head = `syntax = "proto3"; package ${folder.replaceAll('/', '.')};`
  if (folder !== 'google/protobuf') {
    const declarations = declarationsOf(`${folder}/${name}`)
    return declarations && parseProto(head + declarations.join('\n'))
  }
  const large = new Map<string, readonly [unknown, ...string[]]>([
    ['descriptor', [descriptor]],
    ['source_context', [sourceContext]],
    ['type', [type, 'any', 'source_context']],
    ['api', [api, 'source_context', 'type']],
  ])
  const [json, ...needed] = large.get(name) ?? [protobuf.common.get(path)]
  if (json === null) return undefined
  const syntax = path === descriptorPath ? 'proto2' : 'proto3'
  const scope = readShipped(json as protobuf.INamespace, syntax)
  // The JSON of a file also has the types that it imports, which are removed here.
  const imported = needed.flatMap((other) => wellKnownFile(`${folder}/${other}.proto`) ?? [])
  const names = new Set(imported.flatMap((file) => [...file.messages, ...file.enums]).map((one) => one.name))
  const messages = scope.messages.filter((one) => !names.has(one.name))
  const enums = scope.enums.filter((one) => !names.has(one.name))
  return { ...parseProto(head + imports(...needed)), syntax, messages, enums }
}
