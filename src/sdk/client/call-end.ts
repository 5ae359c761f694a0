import { decodeGrpcMessage } from '../../net/grpc/index.ts'
import { fieldOf, type HeaderList } from '../../net/http2/index.ts'

/** How a call has ended: with a status from the server, or lost without one. */
export type CallEnd =
  | {
      readonly kind: 'status'
      /** The status of gRPC. 0 is success. */
      readonly status: number
      readonly text: string
      /** `detail`, `outcome` and `warning` are Quorate's own trailers, which etcd does not send. */
      readonly detail: string | undefined
      readonly outcome: string | undefined
      readonly warning?: string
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

/** Returns the end that the trailers report. `headers` is undefined if the response consists only of trailers. */
export function endOfTrailers(list: HeaderList, headers?: HeaderList): CallEnd {
  const status = fieldOf(list, 'grpc-status')
  if (status === undefined) {
    // A proxy without a backend responds like this.
    const code = fieldOf(headers ?? list, ':status') ?? 'missing'
    return lost(`the answer has HTTP status ${code} and is not one of gRPC`, true)
  }
  if (status === '0') {
    const warning = fieldOf(list, 'quorate-warning')
    return warning === undefined ? success : { ...success, warning }
  }
  return {
    kind: 'status',
    status: Number(status),
    text: decodeGrpcMessage(fieldOf(list, 'grpc-message') ?? ''),
    detail: fieldOf(list, 'quorate-detail'),
    outcome: fieldOf(list, 'quorate-outcome'),
  }
}

/** Some servers put an error status into the headers, and end the stream with an empty DATA frame. Success needs trailers. */
export function endWithoutTrailers(headers: HeaderList | undefined): CallEnd {
  const end = headers && endOfTrailers(headers)
  return end?.kind === 'status' && end.status !== 0
    ? end
    : lost('the answer of the server has no status', true)
}

const success: Refusal = { kind: 'status', status: 0, text: '', detail: undefined, outcome: undefined }
