// The part of the AWS SDK and the proxy agent that src/common/io/node/s3 uses. The build leaves out the rest.
export {
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  ListObjectVersionsCommand,
  PutObjectCommand,
  S3Client,
} from '@aws-sdk/client-s3';
export { fromHttp } from '@aws-sdk/credential-provider-http';
export { fromIni } from '@aws-sdk/credential-provider-ini';
export { loadConfig } from '@smithy/core/config';
export { fromInstanceMetadata } from '@smithy/credential-provider-imds';
export { Agent } from 'agent-base';
export { HttpsProxyAgent } from 'https-proxy-agent';
