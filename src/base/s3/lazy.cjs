// Few programs use S3.
exports.loadSdk = () => require('#s3')
