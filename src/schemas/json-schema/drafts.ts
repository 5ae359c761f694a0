/** ajv checks a schema against the meta-schema of its draft. So it compiles only the meta-schemas, and never a user's schema. */
import { Ajv } from 'ajv'
import { Ajv2019 } from 'ajv/dist/2019.js'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { invalid, isPlainObject } from '../values/index.ts'

/** The supported drafts. Draft 6 is read as draft 7, and so is an unknown one, as Confluent does. */
export type Draft = 4 | 7 | 2019 | 2020

const checkers = new Map<Draft, Pick<Ajv, 'validateSchema' | 'errors'>>()

export function draftOf(json: unknown): Draft {
  const url = isPlainObject(json) && typeof json.$schema === 'string' ? json.$schema : ''
  return url.includes('/2020-12/')
    ? 2020
    : url.includes('/2019-09/')
      ? 2019
      : url.includes('/draft-04/')
        ? 4
        : 7
}

/** Checks those keywords of one schema that hold no subschemas. Error: `invalid-argument`. */
export function checkKeywords(
  keywords: Readonly<Record<string, unknown>>,
  draft: Draft,
  place: string,
): void {
  const checker = checkers.get(draft) ?? newChecker(draft)
  checkers.set(draft, checker)
  if (checker.validateSchema(keywords) === true) return
  const [error] = checker.errors ?? []
  const allowed = error?.keyword === 'enum' ? `: ${error.params.allowedValues.join(', ')}` : ''
  throw invalid(`${place}${error?.instancePath} ${error?.message}${allowed}`)
}

function newChecker(draft: Draft): Pick<Ajv, 'validateSchema' | 'errors'> {
  const Checker = draft === 2020 ? Ajv2020 : draft === 2019 ? Ajv2019 : Ajv
  // `uniqueItems` is removed, because it would compare each value of an enum with each other one.
  return new Checker({ strict: false, validateFormats: false, logger: false }).removeKeyword('uniqueItems')
}
