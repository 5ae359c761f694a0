import type { RegistryReply } from './contract.ts'

/** Confluent's error codes. The first three digits are the HTTP status. */
export const errorCodes = {
  malformed: 400,
  unauthenticated: 401,
  denied: 40301,
  routeNotFound: 404,
  subjectNotFound: 40401,
  versionNotFound: 40402,
  schemaNotFound: 40403,
  subjectSoftDeleted: 40404,
  subjectNotSoftDeleted: 40405,
  versionSoftDeleted: 40406,
  versionNotSoftDeleted: 40407,
  configNotSet: 40408,
  modeNotSet: 40409,
  methodNotAllowed: 405,
  incompatible: 40901,
  invalidSchema: 42201,
  invalidVersion: 42202,
  invalidLevel: 42203,
  invalidMode: 42204,
  notPermitted: 42205,
  referenced: 42206,
  invalidSubject: 42208,
  tooLarge: 42209,
  storeFailed: 50001,
  timeout: 50002,
  noLeader: 50004,
  overloaded: 503,
} as const

type ErrorCode = (typeof errorCodes)[keyof typeof errorCodes]

/** The error that ends a request with an error reply, and without any change. */
export class Refusal extends Error {
  readonly code: ErrorCode

  constructor(code: ErrorCode, message: string) {
    super(message)
    this.code = code
  }

  get reply(): RegistryReply {
    const { code, message } = this
    return { status: Number(String(code).slice(0, 3)), body: [JSON.stringify({ error_code: code, message })] }
  }
}

export function unsupported(feature: string): Refusal {
  return new Refusal(errorCodes.notPermitted, `Quorate does not support ${feature}`)
}
