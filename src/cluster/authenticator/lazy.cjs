// Few clusters have an OpenID Connect provider.
exports.loadJwtVerify = () => require('#aws-jwt-verify')
