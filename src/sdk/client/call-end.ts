import { decodeGrpcMessage } from '../../net/grpc/index.ts'
import { fieldOf, type HeaderList } from '../../net/http2/index.ts'

/** How a call has ended: with the status that the server sent, or without one. */
export type CallEnd =
  | {
      readonly kind: 'status'
      /** The status of gRPC. 0 is success. */
      readonly status: number
      readonly text: string
      /** Quorate's trailers. Undefined from etcd. */
      readonly detail: string | undefined
      readonly outcome: string | undefined
    }
  | {
      readonly kind: 'lost'
      readonly text: string
      /** Whether the server may have begun the call. */
      readonly mayHaveRun: boolean
    }

export type Refusal = Extract<CallEnd, { kind: 'status' }>

export function lost(text: string, mayHaveRun: boolean): CallEnd {
  return { kind: 'lost', text, mayHaveRun }
}

/** The end that the last headers of an answer report. `httpStatus` is that of the first ones, if there were two. */
export function endOfTrailers(list: HeaderList, httpStatus: string | undefined): CallEnd {
  const status = fieldOf(list, 'grpc-status')
  if (status === undefined) {
    // A proxy without a server behind it answers like this.
    const code = httpStatus ?? fieldOf(list, ':status') ?? 'missing'
    return lost(`the answer has HTTP status ${code} and is not one of gRPC`, true)
  }
  if (status === '0') return success
  return {
    kind: 'status',
    status: Number(status),
    text: decodeGrpcMessage(fieldOf(list, 'grpc-message') ?? ''),
    detail: fieldOf(list, 'quorate-detail'),
    outcome: fieldOf(list, 'quorate-outcome'),
  }
}

const success: CallEnd = { kind: 'status', status: 0, text: '', detail: undefined, outcome: undefined }
