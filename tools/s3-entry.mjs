// The part of the AWS SDK that src/io/node/s3/s3-store.ts uses. The build leaves out the rest.
export {
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  ListObjectVersionsCommand,
  PutObjectCommand,
  S3Client,
} from '@aws-sdk/client-s3';
