/** Confluent's serializers can name the schema of a key or value in a header of the record. */
const headerNames = { key: '__key_schema_id', value: '__value_schema_id' }

type Headers = readonly { readonly key: string; readonly value: Uint8Array | undefined }[]

export interface SchemaRecord {
  readonly key: Uint8Array | undefined
  readonly value: Uint8Array | undefined
  readonly headers: Headers
}

/** The header that names the schema of the key or the value, if there is one. */
export function idHeaderOf({ headers }: SchemaRecord, part: 'key' | 'value'): Uint8Array | undefined {
  return headers.length === 0 ? undefined : headers.findLast(({ key }) => key === headerNames[part])?.value
}

/**
 * Returns the headers without the schema id of `part`. A record with a new key or value needs that, or the header would misname
 * its schema.
 */
export function withoutIdHeader(headers: Headers, part: 'key' | 'value'): Headers {
  return headers.length === 0 ? headers : headers.filter(({ key }) => key !== headerNames[part])
}
