// A store can send status 200 before it knows the result, and then report an error in the body. AWS's client notices that only if
// nothing follows the last tag, and takes other documents for an empty result.
import type { S3Client } from './sdk.ts'

interface RawResponse {
  readonly statusCode: number
  body: unknown
}

const commandsWithDocument: ReadonlySet<string | undefined> = new Set([
  'CompleteMultipartUploadCommand',
  'CreateMultipartUploadCommand',
  'ListObjectsV2Command',
])

/** Makes each request of the client fail whose body contradicts its status. The body of an object is left to its reader. */
export function checkReplies(client: S3Client): void {
  client.middlewareStack.add(
    (next, { commandName }) =>
      async (args) => {
        const result = await next(args)
        const response = result.response as RawResponse
        if (response.statusCode >= 300 || commandName === 'GetObjectCommand') return result
        const body = await client.config.streamCollector(response.body)
        requireSuccess(body, { needsDocument: commandsWithDocument.has(commandName) })
        response.body = body
        return result
      },
    // This runs before the client parses the response.
    { step: 'deserialize', priority: 'low' },
  )
}

/**
 * Throws if the body reports a failure, with an error shaped like those of AWS's client. Stores differ in the root elements of
 * their results, so every root but `error` and `html` counts as success.
 */
export function requireSuccess(
  body: Uint8Array,
  { needsDocument }: { readonly needsDocument: boolean },
): void {
  const text = new TextDecoder().decode(body)
  const root = /^\s*(?:<[?!][^>]*>\s*)*<(\w+)/.exec(text)?.[1]?.toLowerCase()
  if (root === 'error')
    throw failure(/<Code>(\w{1,64})</.exec(text)?.[1] ?? 'Error', 'its body reports an error')
  if (root === 'html') throw failure('Error', 'its body is a web page')
  if (root === undefined && needsDocument) throw failure('Error', 'its body lacks the result')
}

function failure(name: string, message: string): Error {
  return Object.assign(new Error(message), { name, $metadata: { httpStatusCode: 200 } })
}
