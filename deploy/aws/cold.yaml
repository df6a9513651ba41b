AWSTemplateFormatVersion: '2010-09-09'
Description: A bucket for the cold packs of an underlay cluster. docs/operate/cold.md describes it.

Parameters:
  PeerRoleArn:
    Type: String
    Description: The ARN of the resource PeerRole of the cluster's stack. Each new stack has a new role.
    AllowedPattern: 'arn:[a-z-]+:iam::\d{12}:role/.+'
  Class:
    Type: String
    Default: standard
    AllowedValues: [standard, tiering]
    Description: tiering moves the packs to S3 Intelligent-Tiering, where those that nobody reads cost less.

Conditions:
  HasTiering: !Equals [!Ref Class, tiering]

Resources:
  Bucket:
    Type: AWS::S3::Bucket
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties:
      BucketEncryption:
        ServerSideEncryptionConfiguration: [{ServerSideEncryptionByDefault: {SSEAlgorithm: AES256}}]
      PublicAccessBlockConfiguration: {BlockPublicAcls: true, BlockPublicPolicy: true, IgnorePublicAcls: true, RestrictPublicBuckets: true}
      VersioningConfiguration: {Status: Enabled}
      # No rule may expire or archive a current object. The tiers without an archive are readable at once.
      LifecycleConfiguration:
        Rules:
          - Id: deleted
            Status: Enabled
            NoncurrentVersionExpiration: {NoncurrentDays: 30}
            ExpiredObjectDeleteMarker: true
            AbortIncompleteMultipartUpload: {DaysAfterInitiation: 2}
          - Id: tiering
            Status: !If [HasTiering, Enabled, Disabled]
            Transitions: [{StorageClass: INTELLIGENT_TIERING, TransitionInDays: 0}]
  # The peers cannot delete versions, so the bucket keeps for 30 days what they remove.
  Access:
    Type: AWS::S3::BucketPolicy
    # Running peers keep their content if somebody deletes this stack.
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties:
      Bucket: !Ref Bucket
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
          - Effect: Allow
            Principal: {AWS: !Ref PeerRoleArn}
            Action: ['s3:GetObject', 's3:PutObject', 's3:DeleteObject', 's3:AbortMultipartUpload']
            Resource: !Sub '${Bucket.Arn}/*'
          # S3 reports a missing object as 404 only to callers that may list. The peers read the rules
          # above, and keep their files if one expires current objects.
          - Effect: Allow
            Principal: {AWS: !Ref PeerRoleArn}
            Action: ['s3:ListBucket', 's3:GetLifecycleConfiguration']
            Resource: !GetAtt Bucket.Arn

Outputs:
  Place:
    Description: The value of the setting storage.cold.
    Value: !Sub 's3://${Bucket}/underlay'
