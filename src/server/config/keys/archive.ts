import { boolean, honoured, int, type KeySection, text } from '../key.ts';

export const archive: KeySection = {
  title: 'Continuous backup',
  keys: [
    honoured(
      'quoll.archive.url',
      text,
      null,
      'Uploads snapshots and the log continuously to `s3://bucket/prefix`, or to an existing directory.',
      { defaultNote: 'none; nothing is archived' },
    ),
    honoured(
      'quoll.archive.endpoint',
      text,
      null,
      'The HTTP or HTTPS URL of an S3-compatible store.',
      {
        defaultNote: 'Amazon S3',
      },
    ),
    honoured('quoll.archive.region', text, null, "The bucket's region.", {
      defaultNote: "AWS_REGION; without an endpoint, the AWS profile's region; otherwise us-east-1",
    }),
    honoured(
      'quoll.archive.pathStyle',
      boolean,
      null,
      'Puts the bucket in the path of each request instead of the host name.',
      { defaultNote: 'true with an endpoint' },
    ),
    honoured(
      'quoll.archive.serverSideEncryption',
      text,
      null,
      'Requests server-side encryption with each upload: `AES256`, `aws:kms` or `aws:kms:dsse`.',
      { defaultNote: "aws:kms with a KMS key, otherwise the bucket's default" },
    ),
    honoured('quoll.archive.kmsKeyId', text, null, 'The KMS key for server-side encryption.', {
      defaultNote: "the store's default key",
    }),
    honoured(
      'quoll.archive.retention',
      text,
      '7d',
      'How far back a restore can reach, such as `90m`, `12h` or `30d`. The newest state of a history is kept, however old.',
    ),
    honoured(
      'quoll.archive.intervalMs',
      int(10, 'ms'),
      '2000',
      'How long writes are collected before they are uploaded.',
    ),
    honoured(
      'quoll.archive.keyFile',
      text,
      null,
      'Encrypts the archive. One 32-byte base64 key per line: the first encrypts, and all decrypt.',
      { defaultNote: 'none; not encrypted' },
    ),
    honoured(
      'quoll.archive.restoreAtBootstrap',
      boolean,
      'false',
      'When all voters are empty, restores the only history in the archive, once uploads to it have stopped.',
    ),
  ],
};
