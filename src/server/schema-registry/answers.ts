import { isQuorateError, messageOf } from '../../base/util/index.ts'
import { guidOf, isWellFormed, parseSchema } from '../../schemas/formats/index.ts'
import type { ParserRequest, ParserResponse } from '../../schemas/registry/index.ts'
import type { SchemaSource } from '../../schemas/values/index.ts'

type Asked<Kind> = Extract<ParserRequest, { readonly kind: Kind }>

export function answer(request: ParserRequest): ParserResponse {
  switch (request.kind) {
    case 'identify':
      return identify(request)
    case 'format':
      return attempt(() => ({ text: parseSchema(request.source).formatted(request.format) }))
    case 'find':
      return find(request)
    case 'compare':
      return compare(request)
  }
}

function identify({ source, references, normalizes, importing }: Asked<'identify'>): ParserResponse {
  const parsed = attempt(() => {
    const schema = parseSchema(source)
    const text = normalizes ? schema.normalized() : schema.canonical
    return {
      text,
      guid: guidOf(text, references),
      problemAsNew: attempt(() => ({ problem: schema.whyNotAsNew() })).problem,
    }
  })
  const literalGuid = guidOf(source.text, references)
  if (importing === undefined) return { ...parsed, literalGuid }
  const keepsText = parsed.problem === undefined ? isStoredText(source, importing) : isWellFormed(source)
  return { ...parsed, literalGuid, keepsText }
}

/** Whether the text is as another registry has stored it, so that records have its hash. A GUID or Confluent's layout says so. */
function isStoredText({ type, text }: SchemaSource, { hasGuid }: { readonly hasGuid: boolean }): boolean {
  // A descriptor in base64, which has neither `;` nor `{`, is only a form for transport.
  if (type === 'PROTOBUF') return /[;{]/.test(text) && (hasGuid || text.endsWith('\n'))
  return hasGuid || !/\s/.test(text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"/g, ''))
}

/** Finds `source` among the schemas. One that cannot be parsed matches none. */
function find({ source, among }: Asked<'find'>): ParserResponse {
  const identityOf = (one: SchemaSource): string | undefined =>
    attempt(() => ({ text: parseSchema(one).identity() })).text
  const wanted = identityOf(source)
  return { index: wanted === undefined ? -1 : among.findIndex((one) => identityOf(one) === wanted) }
}

/** An imported schema may be unreadable. That is no fault of the schema that is compared with it. */
function compare({ reader, writer }: Asked<'compare'>): ParserResponse {
  const { problem, reasons } = attempt(() => ({
    reasons: parseSchema(reader).whyCannotRead(parseSchema(writer)),
  }))
  return { reasons: reasons ?? [`cannot decide whether the schemas are compatible: ${problem}`] }
}

function attempt(work: () => ParserResponse): ParserResponse {
  try {
    return work()
  } catch (error) {
    // A RangeError is an overflow of the stack or of a string.
    if (isQuorateError(error, 'invalid-argument') || error instanceof RangeError)
      return { problem: messageOf(error) }
    throw error
  }
}
