// Cases for the three languages. A change is [the writer, the reader, the reason why it cannot read, if it cannot].
import assert from 'node:assert/strict'
import test from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { bytesFromHex, hexFromBytes } from '../../base/util/index.ts'
import { parseJson, printJson, type Schema, type SchemaImport } from '../values/index.ts'
import { parseSchema } from './index.ts'

type Change<Source> = readonly [Source, Source, RegExp?]

const avro = (json: unknown, imports?: SchemaImport[]): Schema =>
  parseSchema({ type: 'AVRO', text: printJson(json), imports })
const json = (value: unknown, imports?: SchemaImport[]): Schema =>
  parseSchema({ type: 'JSON', text: printJson(value), imports })
const proto = (text: string, imports?: SchemaImport[]): Schema =>
  parseSchema({ type: 'PROTOBUF', text, imports })
const proto3 = (body: string): Schema => proto(`syntax = "proto3"; ${body}`)
const record = (name: string, ...fields: object[]): object => ({ type: 'record', name, fields })
const order = (type: unknown, more?: object): object => record('Order', { name: 'total', type, ...more })
const decimal = (precision: number, scale: number): object => ({
  type: 'bytes',
  logicalType: 'decimal',
  precision,
  scale,
})
const closed = (properties: object, more?: object): object => ({
  type: 'object',
  properties,
  additionalProperties: false,
  ...more,
})
const roundTrip = (schema: Schema, value: unknown): unknown => schema.decoder({})(schema.encoder({})(value))

function checkChanges<Source>(parse: (source: Source) => Schema, changes: readonly Change<Source>[]): void {
  for (const [writer, reader, reason] of changes) {
    const what = `${printJson(writer)} to ${printJson(reader)}`
    assert.match(parse(reader).whyCannotRead(parse(writer)).join('\n'), reason ?? /^$/, what)
    assert.deepEqual(parse(reader).whyCannotRead(parse(reader)), [], what)
  }
}

test('Avro: which changes a reader can read', () => {
  const suit = (more: object, ...symbols: string[]): object => ({
    type: 'enum',
    name: 'Suit',
    symbols,
    ...more,
  })
  const list = (type: string): object =>
    record('List', { name: 'item', type }, { name: 'next', type: ['null', 'List'] })
  checkChanges<unknown>(avro, [
    [order('int'), order('long')],
    [order('long'), order('int'), /^Order\.total: the reader's int cannot read the writer's long$/],
    [order('string'), order(['null', 'bytes'])],
    [order(['null', 'int']), order('int'), /total.*null/],
    [order('int'), record('Order')],
    [record('Order'), order('int', { default: 0 })],
    [record('Order'), order('int'), /total: the writer lacks this field, and the reader has no default/],
    [record('Order'), order('int', { default: null }), /total.*invalid default/],
    [order('int'), record('Order', { name: 'sum', type: 'int', aliases: ['total'] })],
    [order('int'), { ...order('int'), namespace: 'shop' }],
    [order('int'), { ...order('int'), name: 'Sale' }, /record Sale cannot read the writer's record Order/],
    [order('int'), { ...order('int'), name: 'Sale', aliases: ['Order'] }],
    [suit({}, 'A', 'B'), suit({}, 'A'), /Suit lacks B/],
    [suit({}, 'A', 'B'), suit({ default: 'A' }, 'A')],
    [{ type: 'fixed', name: 'Id', size: 4 }, { type: 'fixed', name: 'Id', size: 8 }, /8 bytes/],
    [{ type: 'map', values: 'double' }, { type: 'map', values: 'float' }, /float cannot read/],
    [list('int'), list('long')],
    [list('long'), list('int'), /^List\.item: [^\n]*$/],
    [order('string'), order(decimal(5, 2)), /decimal\(5, 2\) cannot read the writer's string/],
    [order(decimal(5, 2)), order('string'), /string cannot read the writer's decimal/],
    [order(decimal(5, 2)), order(decimal(9, 2))],
    [order(decimal(5, 2)), order(decimal(5, 3)), /decimal\(5, 3\) cannot read/],
    [
      { type: 'long', logicalType: 'timestamp-millis' },
      { type: 'long', logicalType: 'timestamp-micros' },
      /micros/,
    ],
  ])
})

test('Avro: the canonical text has the order of Java, and names what a reference defines', () => {
  const item = '{"type":"record","name":"Item","namespace":"shop","fields":[]}'
  const fields = [
    { z: 1, a: 2, default: 2n ** 63n - 1n, type: { type: 'long' }, name: 'id' },
    { name: 'item', type: 'shop.Item' },
  ]
  const schema = avro({ fields, name: 'shop.Order', type: 'record' }, [{ name: 'shop.Item', text: item }])
  const text = (attributes: string, type: string): string =>
    '{"type":"record","name":"Order","namespace":"shop","fields":[' +
    `{"name":"id","type":"long","default":9223372036854775807,${attributes}},{"name":"item","type":${type}}]}`
  assert.equal(schema.canonical, text('"z":1,"a":2', '"Item"'))
  assert.equal(schema.normalized(), text('"a":2,"z":1', '"Item"'))
  assert.equal(schema.formatted('resolved'), text('"z":1,"a":2', item.replace(',"namespace":"shop"', '')))
})

test('Avro: a value comes back as it was, or is refused', () => {
  for (const [type, value] of [
    ['long', -(2n ** 63n)],
    ['long', Number.MAX_SAFE_INTEGER],
    [decimal(30, 2), '-1234567890123456789012345678.90'],
    [['null', 'int', 'long'], { long: 1 }],
    [['string', 'bytes'], { bytes: Uint8Array.of(0xff) }],
    [{ type: 'map', values: 'int' }, JSON.parse('{"__proto__":1,"constructor":2}')],
  ])
    assert.deepEqual(roundTrip(avro(type), value), value)
  assert.equal(roundTrip(avro({ type: 'long', logicalType: 'timestamp-micros' }), new Date(5)), 5000)
  for (const [type, value, reason] of [
    ['long', 2 ** 60, /total: .*use a bigint/],
    ['int', 2 ** 31, /32 bits/],
    ['float', 1e39, /32 bits/],
    ['string', '\ud800', /surrogate/],
    ['bytes', 'text', /Uint8Array/],
    [decimal(5, 2), '1.005', /2 after it/],
    [['int', 'long'], 1, /\{ "int": \.\.\. \} or \{ "long": \.\.\. \}/],
    [{ type: 'map', values: 'int' }, new Map([['a', 1]]), /not a Map/],
  ] as const)
    assert.throws(() => roundTrip(avro(order(type)), { total: value }), reason)
  assert.throws(() => roundTrip(avro(order('int', { default: 0 })), { totl: 1 }), /has no field "totl"/)
  assert.throws(() => avro('string').decoder({})(bytesFromHex('02ff')), /not UTF-8/)
  assert.throws(() => avro('int').decoder({})(bytesFromHex('0202')), /1 bytes follow/)
})

test("Avro: a reader gets its own fields from an older writer's record", () => {
  const writer = avro(record('Order', { name: 'gone', type: 'string' }, { name: 'total', type: 'int' }))
  const added = { name: 'tags', type: { type: 'array', items: 'string' }, default: ['new'] }
  const reader = avro(record('Order', { name: 'sum', type: ['null', 'long'], aliases: ['total'] }, added))
  const bytes = writer.encoder({})({ gone: 'x', total: 7 })
  assert.deepEqual(writer.decoder({ reader, isBigint: true })(bytes), { sum: 7n, tags: ['new'] })
})

test('Avro: in a union, an alias counts more than a name in another namespace', () => {
  const writer = avro({ ...order('int'), namespace: 'old' })
  const reader = avro([record('other.Order'), { ...order('int'), name: 'Sale', aliases: ['old.Order'] }])
  assert.deepEqual(writer.decoder({ reader })(writer.encoder({})({ total: 5 })), { Sale: { total: 5 } })
})

test('Avro: the canonical text tells a type without a namespace from its namesake', () => {
  const types = [{ ...order('int'), namespace: '' }, order('string'), '.Order']
  const schema = avro(record('shop.All', ...types.map((type, i) => ({ name: `f${i}`, type }))))
  const value = { f0: { total: 1 }, f1: { total: 'x' }, f2: { total: 2 } }
  assert.deepEqual(roundTrip(avro(parseJson(schema.canonical)), value), value)
})

test('Avro: the canonical text tells a type from the primitive of its name', () => {
  const types = [{ type: 'fixed', name: 'string', size: 1 }, 'shop.string']
  const schema = avro(record('shop.All', ...types.map((type, i) => ({ name: `f${i}`, type }))))
  const value = { f0: Uint8Array.of(1), f1: Uint8Array.of(2) }
  assert.deepEqual(roundTrip(avro(parseJson(schema.canonical)), value), value)
})

test('Avro: a schema may repeat a definition of a reference, but not change it', () => {
  const item = (type: string): object =>
    record('Item', { name: 'n', type }, { name: 'next', type: ['null', 'Item'] })
  const imports = ['A', 'B'].map((name) => ({
    name,
    text: printJson(record(name, { name: 'i', type: item('int') })),
  }))
  const value = { total: { n: 1, next: { n: 2, next: null } } }
  assert.deepEqual(roundTrip(avro(order({ ...item('int'), doc: 'again' }), imports), value), value)
  assert.throws(() => avro(order(item('long')), imports), /Item is defined twice/)
  assert.throws(
    () => avro([record('A', { name: 'i', type: item('int') }), item('int')]),
    /Item is defined twice/,
  )
})

test('Avro: a default is valid where Java takes it, and a reader gets it', () => {
  const inner = record('Inner', { name: 'a', type: 'int' }, { name: 'b', type: 'int', default: 2 })
  const valid: [type: unknown, json: unknown, read: unknown][] = [
    ['long', 2n ** 63n - 1n, 2n ** 63n - 1n],
    ['double', 'NaN', Number.NaN],
    ['float', '1.5', 1.5],
    [['null', 'string'], 'a', 'a'],
    [['int', 'double'], 1.5, { double: 1.5 }],
    [inner, { a: 1, more: 3 }, { a: 1, b: 2 }],
    [[inner, { type: 'map', values: 'string' }], { k: 'v' }, { map: { k: 'v' } }],
  ]
  for (const [type, json, total] of valid) {
    const reader = avro(order(type, { default: json }))
    assert.equal(reader.whyNotAsNew(), undefined)
    assert.deepEqual(avro(record('Order')).decoder({ reader })(new Uint8Array()), { total })
  }
  for (const [type, json] of [
    ['string', null],
    ['int', 2 ** 31],
    ['long', '1'],
    ['boolean', 'true'],
    ['double', 'much'],
    [['null', 'int'], 'null'],
    [{ type: 'array', items: 'int' }, [1.5]],
    [{ type: 'map', values: 'int' }, []],
    [inner, { b: 1 }],
  ]) {
    const nested = { type: 'array', items: order(type, { default: json }) }
    assert.match(String(avro(nested).whyNotAsNew()), /^Order\.total: the default/, printJson(type))
  }
})

test('a field may be a getter of a class', () => {
  class Order {
    readonly #total = 5
    get total(): number {
      return this.#total
    }
  }
  for (const schema of [avro(order(['null', 'int'])), proto3('message Order { int32 total = 1; }')])
    assert.deepEqual(roundTrip(schema, new Order()), { total: 5 })
})

test('Protobuf: fields are written in the order of their numbers, so that equal keys have equal bytes', () => {
  const schema = proto3('message Key { int32 c = 3; oneof o { int32 b = 2; } int32 a = 1; }')
  assert.equal(hexFromBytes(schema.encoder({})({ a: 1, b: 2, c: 3 })), '00080110021803')
})

test('Protobuf: only an enum of proto3 takes a number that it does not name', () => {
  const body = 'enum E { X = 0; } message A { optional E e = 1; }'
  assert.deepEqual(roundTrip(proto3(body), { e: 7 }), { e: 7 })
  assert.deepEqual(roundTrip(proto(body), { e: 0 }), { e: 'X' })
  assert.throws(() => roundTrip(proto(body), { e: 7 }), /e: expected a value of E, not 7/)
})

test('Protobuf: an enum need not begin with 0, and an absent field has its first value', () => {
  const schema = proto3('enum E { OPEN = 1; NONE = 0; } message A { E e = 1; }')
  for (const e of ['OPEN', 'NONE']) assert.deepEqual(roundTrip(schema, { e }), { e })
  assert.deepEqual(roundTrip(schema, {}), { e: 'OPEN' })
})

test('Protobuf: every file that Confluent has built in can be imported', () => {
  const files = {
    'google/protobuf':
      'any:Any api:Api descriptor:FileDescriptorSet duration:Duration empty:Empty field_mask:FieldMask ' +
      'source_context:SourceContext struct:Struct timestamp:Timestamp type:Type wrappers:BytesValue',
    'google/type':
      'calendar_period:CalendarPeriod color:Color date:Date datetime:DateTime dayofweek:DayOfWeek decimal:Decimal ' +
      'expr:Expr fraction:Fraction interval:Interval latlng:LatLng money:Money month:Month ' +
      'phone_number:PhoneNumber postal_address:PostalAddress quaternion:Quaternion timeofday:TimeOfDay',
    confluent: 'meta:Meta',
    'confluent/type': 'decimal:Decimal variant:Variant',
  }
  const all = Object.entries(files).flatMap(([folder, list]) =>
    list.split(' ').map((pair) => {
      const [file, type] = pair.split(':')
      return { line: `import "${folder}/${file}.proto";`, type: `${folder.replace('/', '.')}.${type}` }
    }),
  )
  for (const used of [...all.map((one) => [one]), all]) {
    const fields = used.map(({ type }, i) => `${type} f${i} = ${i + 1};`)
    const schema = proto3(`${used.map(({ line }) => line).join('')} message A { ${fields.join('')} }`)
    assert.equal(proto(schema.formatted('serialized')).normalized(), schema.normalized())
  }
  const api = proto3('import "google/protobuf/api.proto"; message A { google.protobuf.Method m = 1; }')
  const options = [{ name: 'o', value: { type_url: 't', value: Uint8Array.of(1) } }]
  assert.partialDeepStrictEqual(roundTrip(api, { m: { request_type_url: 'r', options } }), { m: { options } })
})

test('Protobuf: a range of extensions may have options', () => {
  const schema = proto(
    'message A { extensions 5 to 9 [declaration = { number: 5 }, verification = DECLARATION]; }',
  )
  assert.match(schema.canonical, /extensions 5 to 9;/)
})

test('Protobuf: which changes a reader can read', () => {
  const of = (fields: string): string => `syntax = "proto3"; message Order { ${fields} }`
  const old = (fields: string): string => `message Order { ${fields} }`
  checkChanges<string>(proto, [
    [of('int32 a = 1;'), of('int64 renamed = 1; string b = 2;')],
    [of('int32 a = 1;'), of('')],
    [
      of('int32 a = 1;'),
      of('sint32 a = 1;'),
      /^Order\.a: the reader's sint32 cannot read the writer's int32$/,
    ],
    [of('string a = 1;'), of('repeated bytes a = 1;')],
    [of('int32 a = 1;'), of('enum E { X = 0; } E a = 1;')],
    [of('repeated int32 a = 1;'), of('int32 a = 1;'), /singular, and the writer's repeated/],
    [of('map<string, int32> a = 1;'), of('map<string, int64> b = 1;')],
    [of('map<string, int32> a = 1;'), of('map<string, string> a = 1;'), /AEntry\.value/],
    [of('int32 a = 1;'), of('oneof o { int32 a = 1; int32 b = 2; }')],
    [of('int32 a = 1; int32 b = 2;'), of('oneof o { int32 a = 1; int32 b = 2; }'), /both a and b/],
    [
      of('oneof o { int32 a = 1; int32 b = 2; }'),
      of('oneof o { int32 a = 1; }'),
      /lacks the field b of the oneof o/,
    ],
    [of('message Item {}'), of(''), /lacks the message Order\.Item/],
    [of('Order next = 1; float a = 2;'), of('Order next = 1; double a = 2;'), /^Order\.a: [^\n]*$/],
    [
      of('message A {} message B {} A a = 1;'),
      of('message A {} message B {} B a = 1;'),
      /Order\.B cannot read/,
    ],
    [of(''), `${of('')} package shop;`, /package/],
    [old('optional string a = 1;'), old('required string a = 1;'), /requires this field/],
    [old('required string a = 1;'), old(''), /lacks the required field a/],
  ])
})

test('Protobuf: schemas that earlier releases have stored are still read', () => {
  assert.match(
    proto3('enum E { reserved 5 to max; A = 0; B = 1000000000; }').canonical,
    /5 to max;.*B = 1000000000/s,
  )
  const keywords = proto3('message M { export a = 1; local b = 2; } message export {} message local {}')
  assert.match(keywords.canonical, / export a = 1;\s+local b = 2;/)
  assert.throws(() => proto3('export message M {}'), { code: 'invalid-argument' })
})

test('Protobuf: text and descriptor keep every option, and have one normalized form', () => {
  const schema = proto(String.raw`
    syntax = 'proto3'; package shop; /* a comment */ option go_package = "a\"b" "\x41";
    message Order {
      map<string, Item> items = 2; ;
      google.protobuf.Timestamp at = 1 [(confluent.field_meta) = { rules: [{ name: "r" }] }, (limit) = 9007199254740993];
      optional google.type.Money price = 3; reserved 5 to max, 4; reserved "old";
      message Item { oneof kind { string name = 1 [json_name = "Name"]; } }
    }
    extend google.protobuf.FieldOptions { int64 limit = 50000; }
    service Shop { rpc Buy (stream Order) returns (Order.Item); }
    import public "google/protobuf/timestamp.proto"; import "confluent/meta.proto"; import "google/type/money.proto";`)
  const fromDescriptor = proto(schema.formatted('serialized'))
  for (const text of [schema.canonical, fromDescriptor.canonical])
    for (const part of [
      String.raw`"a\"bA"`,
      '9007199254740993',
      '{ rules: [{ name: "r" }] }',
      'import public',
      '"Name"',
    ])
      assert.ok(text.includes(part), `${part} in ${text}`)
  assert.equal(fromDescriptor.normalized(), schema.normalized())
  assert.equal(proto(schema.canonical).canonical, schema.canonical)
})

test('Protobuf: a record names its message, and no integer is cut', () => {
  const schema = proto3(
    'message A { uint64 n = 1; } message B { message C { map<int64, bool> m = 1; optional int32 n = 2; } }',
  )
  assert.equal(hexFromBytes(schema.encoder({})({ n: 1 })), '000801')
  assert.equal(hexFromBytes(schema.encoder({ message: 'B.C' })({ n: 0 })), '0402001000')
  assert.deepEqual(schema.decoder({})(bytesFromHex('040200')), { m: {} })
  assert.deepEqual(roundTrip(schema, { n: 2n ** 64n - 1n }), { n: 2n ** 64n - 1n })
  assert.throws(() => schema.decoder({})(bytesFromHex('0204')), /name no message/)
  const entry = 'message E { option map_entry = true; string key = 1; string value = 2; }'
  const disputed = proto3(`message A { ${entry} message B { int32 b = 1; } message C { int32 c = 1; } }`)
  assert.deepEqual(disputed.decoder({})(bytesFromHex('040000')), { b: 0 })
  assert.throws(() => disputed.decoder({})(bytesFromHex('040002')), /mean A.B or A.C/)
  assert.deepEqual(disputed.decoder({ message: 'A.C' })(bytesFromHex('040002')), { c: 0 })
  const narrow = schema.decoder({ reader: proto3('message A { int32 n = 1; }') })
  assert.deepEqual(narrow(schema.encoder({})({ n: 5 })), { n: 5 })
  assert.throws(() => narrow(schema.encoder({})({ n: 2 ** 31 })), /n: expected a signed integer of 32 bits/)
  assert.throws(
    () => roundTrip(proto3('message A { oneof o { int32 a = 1; int32 b = 2; } }'), { a: 0, b: 0 }),
    /only one/,
  )
})

test('JSON Schema: which changes a reader can read', (t) => {
  if (isLeftOut(t)) return
  const [text, number] = [{ type: 'string' }, { type: 'number' }]
  const event = (kind: string): object => ({
    type: 'object',
    properties: { kind: { const: kind } },
    required: ['kind'],
  })
  const tree = (leaf: object): object => closed({ leaf, children: { type: 'array', items: { $ref: '#' } } })
  const modern = {
    $schema: 'https://json-schema.org/draft/2020-12/schema',
    type: 'object',
    unevaluatedProperties: false,
  }
  const when = (demand: object): object => JSON.parse(`{"if":{"minLength":3},"then":${printJson(demand)}}`)
  checkChanges<unknown>(json, [
    [{ type: 'integer' }, number],
    [
      closed({ total: number }),
      closed({ total: { type: 'integer' } }),
      /^total: the reader's integer cannot read/,
    ],
    [closed({}), closed({ a: text })],
    [closed({ a: text }), closed({}), /^a: the writer allows it, and the reader does not$/],
    [{ properties: {} }, { properties: { a: text } }, /^a: .*open content model/],
    [{ properties: { a: text } }, { properties: {} }],
    [closed({}), closed({ a: text }, { required: ['a'] }), /requires "a"/],
    [closed({}), closed({ a: { default: '' } }, { required: ['a'] })],
    [{ enum: ['a'] }, { type: 'string', pattern: '^a+$' }],
    [{ enum: ['a', 'b'] }, { enum: ['a'] }, /"b" is not among/],
    [{ maximum: 2n ** 63n }, { maximum: 2n ** 63n - 1n }, /at most 9223372036854775807/],
    [{ multipleOf: 0.3 }, { multipleOf: 0.1 }],
    [text, { ...text, format: 'email' }, /format "email"/],
    [text, { oneOf: [{ type: 'null' }, text] }],
    [{ oneOf: [event('a'), event('b')] }, { oneOf: [event('a'), event('b'), event('c')] }],
    [{ oneOf: [text] }, { oneOf: [text, { maxLength: 3 }] }, /several alternatives/],
    [tree({ type: 'integer' }), tree(number)],
    [tree(number), tree(text), /^leaf: /],
    [closed({ xa: text }), closed({}, { patternProperties: { '^x': text } })],
    [closed({ xa: text }), closed({}, { patternProperties: { '^(?=x)': text } }), /cannot decide.*pattern/],
    [
      { ...modern, allOf: [{ properties: { a: text } }] },
      { ...modern, properties: { a: text, b: text } },
    ],
    [when({ maxLength: 5 }), when({ maxLength: 6 })],
    [text, when({ maxLength: 5 }), /cannot decide.*"if"/],
  ])
})

test('JSON Schema: alternatives may change where no old value comes to fit two of them', () => {
  const text = { type: 'string' }
  const [iban, card, cardAndHolder] = [
    closed({ iban: text }),
    closed({ card: text }),
    closed({ card: text, holder: text }),
  ]
  const tree = (more: object): object => ({ oneOf: [iban, closed({ next: { $ref: '#' }, ...more })] })
  const impossible = [closed({}), { required: ['a'] }]
  checkChanges<unknown>(json, [
    // Only {} fits two of these, and it was refused before.
    [{ oneOf: [iban, card] }, { oneOf: [iban, cardAndHolder] }],
    [{ oneOf: [iban, card] }, { oneOf: [closed({ cash: text }), card, iban] }],
    [
      { oneOf: [iban, { anyOf: [card] }] },
      { oneOf: [iban, { anyOf: [card, { required: ['cash'], type: 'object' }] }] },
    ],
    [{ oneOf: [iban, { oneOf: [card] }] }, { oneOf: [iban, { oneOf: [cardAndHolder] }] }],
    [tree({}), tree({ card: text })],
    [{ ...iban, not: card }, { not: cardAndHolder }],
    [{ anyOf: [{ allOf: impossible, type: 'object' }, text] }, text],
    [{ oneOf: [iban, card] }, { oneOf: [iban, closed({ card: text, iban: text })] }, /several alternatives/],
    [{ oneOf: [iban] }, { oneOf: [iban, card] }, /several alternatives/],
    [{ anyOf: [iban, card] }, { oneOf: [iban, card] }, /several alternatives/],
  ])
})

test('JSON Schema: references, drafts, and values', (t) => {
  if (isLeftOut(t)) return
  const item = printJson({
    $schema: 'http://json-schema.org/draft-04/schema#',
    definitions: { n: { minimum: 0, exclusiveMinimum: true } },
  })
  const properties = {
    n: { $ref: 'item.json#/definitions/n' },
    at: { type: 'string' },
    kind: { default: 'x' },
  }
  const schema = json({ $id: 'https://shop.example/order.json', properties }, [
    { name: 'item.json', text: item },
  ])
  assert.deepEqual(roundTrip(schema, { n: 2n ** 60n, at: new Date(0) }), {
    n: 2n ** 60n,
    at: '1970-01-01T00:00:00.000Z',
  })
  assert.throws(() => roundTrip(schema, { n: 0 }), /n: expected more than 0/)
  assert.throws(() => roundTrip(schema, { other: Number.NaN }), /other: expected a value that JSON can hold/)
  const reader = json(closed({ kind: { default: 'x' } }, { required: ['kind'] }))
  assert.deepEqual(schema.decoder({ reader })(schema.encoder({})({})), { kind: 'x' })
  assert.equal(
    parseSchema({ type: 'JSON', text: '\ufeff{ "b" : 1.10,\r\n"a": " " }' }).canonical,
    '{"b":1.10,"a":" "}',
  )
  assert.throws(() => json({ $ref: 'https://shop.example/other.json' }), /URLs are not fetched/)
  assert.throws(() => json(closed({ a: { type: 'text' } })), /#\/properties\/a\/type must be .*string/)
  assert.throws(() => json({ allOf: [{ $ref: '#' }] }), /refers to itself/)
})

test('JSON Schema: a reader that is compatible because of a default gets it', (t) => {
  if (isLeftOut(t)) return
  const item = (kind: string, ...required: string[]): object =>
    closed({ kind: { const: kind }, n: { default: kind } }, { required: ['kind', ...required] })
  const [old, filled] = [{ kind: 'b' }, { kind: 'b', n: 'b' }]
  const places: [(of: (kind: string) => object) => object, (item: object) => unknown][] = [
    [(of) => ({ oneOf: [{ type: 'null' }, of('a'), of('b')] }), (one) => one],
    [(of) => ({ additionalProperties: of('b') }), (x) => ({ x })],
    [(of) => ({ patternProperties: { '^y': of('a'), '^x': of('b') } }), (x) => ({ x })],
    [(of) => ({ dependencies: { kind: of('b') } }), (one) => one],
    [(of) => ({ if: { required: ['other'] }, else: of('b') }), (one) => one],
  ]
  for (const [schemaOf, placed] of places) {
    const [writer, reader] = [json(schemaOf(item)), json(schemaOf((kind) => item(kind, 'n')))]
    assert.deepEqual(reader.whyCannotRead(writer), [])
    assert.deepEqual(writer.decoder({ reader })(writer.encoder({})(placed(old))), placed(filled))
  }
})

test('JSON keeps long integers', () => {
  const text =
    '{"n1":[9007199254740993,-9007199254740993,1234567890123456,0.12345678901234566],"s":"n\\":1234567890123456789"}'
  assert.equal(printJson(parseJson(text)), text)
})

test('an invalid schema is refused with its cause', () => {
  assert.throws(() => avro(order('Item')), /invalid Avro schema: total: the type "Item" is not defined/)
  assert.throws(() => avro(record('A', { name: 'a){}', type: 'int' })), /expected a name/)
  assert.throws(() => proto3('message A {\nint32 a = ; }'), /invalid Protobuf schema: .*line 2/)
  assert.throws(() => proto3('message A { B b = 1; }'), /"B" in A is not defined/)
  assert.throws(() => proto3('import "other.proto";'), /neither a reference nor well known/)
  assert.throws(() => proto('import "a";', [{ name: 'a', text: 'import "a";' }]), /imports itself/)
  assert.match(
    String(avro('int').whyCannotRead(proto3(''))),
    /type AVRO cannot read one of the type PROTOBUF/,
  )
})

test('a schema or record that would take unbounded work ends at a limit', (t) => {
  if (isLeftOut(t)) return
  const range = (count: number): number[] => Array.from({ length: count }, (_, i) => i)
  for (const type of ['AVRO', 'JSON'] as const)
    assert.throws(() => parseSchema({ type, text: '['.repeat(100_000) }), /200 levels/)
  assert.throws(() => proto('message A {'.repeat(50_000)), /32 levels/)
  assert.throws(() => proto(' '.repeat(2 ** 20 + 1)), /more than 1048576 bytes/)
  assert.throws(
    () =>
      proto3(
        `message A { ${range(9000)
          .map((i) => `bool f${i} = ${i + 1};`)
          .join('')} }`,
      ),
    /too many fields/,
  )
  const extended = range(1500).map(
    (i) => `extend google.protobuf.FieldOptions { bool e${i} = ${1000 + i}; } message M${i} {}`,
  )
  assert.match(proto3(`import "google/protobuf/descriptor.proto"; ${extended.join('')}`).canonical, /e1499/)
  // Each record has two of the one before, and no bytes.
  const doubling = range(60).reduce<object>(
    (inner, i) =>
      record(`R${i + 1}`, { name: 'a', type: inner, default: {} }, { name: 'b', type: `R${i}`, default: {} }),
    record('R0'),
  )
  assert.throws(() => avro(doubling).decoder({ valuesMax: 1000 })(new Uint8Array(0)), /more than 1000 steps/)
  assert.match(String(avro(doubling).whyCannotRead(avro(record('R60')))), /invalid default.*steps/)
  assert.throws(
    () => avro({ type: 'array', items: 'null' }).decoder({ valuesMax: 1000 })(bytesFromHex('feffffff0f00')),
    /steps/,
  )
  assert.throws(
    () => avro(record('A', { name: 'a', type: 'A' })).decoder({})(new Uint8Array(0)),
    /200 levels/,
  )
  const choices = range(40).map((i) => ({ anyOf: [{ required: [`a${i}`] }, { required: [`b${i}`] }] }))
  assert.match(
    String(json({ minProperties: 0 }).whyCannotRead(json({ allOf: choices }))),
    /cannot decide.*steps/,
  )
  const chain = Object.fromEntries(range(5000).map((i) => [i, { $ref: `#/definitions/${i + 1}` }]))
  assert.throws(() => json({ definitions: { ...chain, 5000: true } }), /chain of more than 200/)
  const slow = closed({}, { patternProperties: { '^(a+)+$': true } })
  assert.match(
    String(json(slow).whyCannotRead(json(closed({ [`${'a'.repeat(60)}!`]: true })))),
    /the reader does not/,
  )
})

test('an Avro schema may have comments, which its canonical text lacks', () => {
  const parse = (text: string): Schema => parseSchema({ type: 'AVRO', text })
  const fixed = '"type":"fixed","name":"Id","doc":"see http://a/*b*/","size":1'
  assert.equal(parse(`/* "Ours"\n*/{${fixed} // it's "short\n}//`).canonical, parse(`{${fixed}}`).canonical)
  assert.match(parse(`{${fixed}}`).canonical, /http:\/\/a\/\*b\*\//)
  for (const text of ['"int" /* open', '"int" /*/']) assert.throws(() => parse(text), /not JSON/)
})

test('a normalized option keeps its leading dot where protoc would look for it in the package', () => {
  const normalized = (name: string): string =>
    proto3(
      `package ${name}; import "confluent/meta.proto"; message A { int32 a = 1 [(.confluent.field_meta).doc = "x"]; }`,
    ).normalized()
  assert.match(normalized('io.confluent.shop'), /\(\.confluent\.field_meta\)/)
  assert.match(normalized('shop'), /\(confluent\.field_meta\)/)
  assert.equal(proto(normalized('io.confluent.shop')).normalized(), normalized('io.confluent.shop'))
})
