/** The errors of requests that travel between nodes. */
export const problems = {
  replica: { error: 'NOREPLICAS No member that keeps these keys answers. Nothing was changed.' },
  unknown: {
    error: 'OUTCOMEUNKNOWN The request was done or not: the member that keeps its keys has not answered.',
  },
  failure: {
    error: 'OUTCOMEUNKNOWN The request has failed at the member that keeps its keys. Its log has the cause.',
  },
  overload: { error: 'OVERLOADED Too many requests wait for other members. Nothing was changed.' },
  request: { error: 'TOOLARGE The request is too large to be sent to another member. Nothing was changed.' },
  reply: { error: 'TOOLARGE The request was done, but its reply is too large to be sent between members.' },
} as const
