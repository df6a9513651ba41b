AWSTemplateFormatVersion: '2010-09-09'
Description: >-
  An underlay cluster - three to five peers, each with a volume that outlives its machine, a public gateway and a private API, each
  behind a load balancer.

Metadata:
  AWS::CloudFormation::Interface:
    ParameterGroups:
      - Label: {default: Program}
        Parameters: [PackageUrl, PackageSha256, SecretParameter, AdminTokenParameter, MetricsTokenParameter, KeyArn]
      - Label: {default: Network}
        Parameters: [VpcId, SubnetIds, Zones, CertificateArn, HostedZoneId, GatewayName, GatewayKind, ApiName, ApiCertificateArn]
      - Label: {default: Machines}
        Parameters: [Peers, InstanceType, ImageParameter, RootDevice, Renewal, VolumeSize, VolumeThroughput, Volumes]
      - Label: {default: Care}
        Parameters: [AlarmEmail]

Parameters:
  PackageUrl:
    Type: String
    Description: URL of the .deb of underlay, https:// or s3://.
    AllowedPattern: '(https|s3)://[A-Za-z0-9._~:/?&=%+@\-]+'
  PackageSha256:
    Type: String
    Description: The SHA-256 of that file, 64 hexadecimal digits.
    AllowedPattern: '[0-9a-f]{64}'
  SecretParameter:
    Type: String
    Description: Name of the SSM SecureString with the cluster's secret, 64 hexadecimal digits. Create it before the stack.
    AllowedPattern: '/[A-Za-z0-9_.\-/]+'
  AdminTokenParameter:
    Type: String
    Default: ''
    Description: Name of an SSM SecureString with the admin token. Empty - the stack generates one, see the output AdminToken.
    AllowedPattern: '(/[A-Za-z0-9_.\-/]+)?'
  MetricsTokenParameter:
    Type: String
    Default: ''
    Description: Name of an SSM SecureString with the token for Prometheus. Empty - no access for Prometheus.
    AllowedPattern: '(/[A-Za-z0-9_.\-/]+)?'
  KeyArn:
    Type: String
    Default: ''
    Description: Your KMS key, if it encrypts the volumes and the secrets. Empty - keys managed by AWS.
    AllowedPattern: '(arn:[^:\s]+:kms:\S+)?'
  VpcId:
    Type: AWS::EC2::VPC::Id
    Description: The VPC of the cluster.
  SubnetIds:
    Type: List<AWS::EC2::Subnet::Id>
    Description: Three subnets of the VPC in different zones, with a route to an internet gateway.
  Zones:
    Type: List<AWS::EC2::AvailabilityZone::Name>
    Description: The zones of these subnets, in the same order.
  CertificateArn:
    Type: String
    Default: ''
    Description: The ACM certificate of the gateway. Empty - no HTTPS.
    AllowedPattern: '(arn:\S+)?'
  HostedZoneId:
    Type: String
    Default: ''
    Description: A Route 53 zone for GatewayName and ApiName. Empty - no DNS records.
    AllowedPattern: '[A-Z0-9]*'
  GatewayName:
    Type: String
    Default: ''
    Description: The gateway's name, for example ipfs.example.org.
    AllowedPattern: '[a-z0-9.\-]*'
  GatewayKind:
    Type: String
    Default: subdomain
    AllowedValues: [subdomain, deserialised, trustless]
    Description: The kind of gateway under that name. subdomain isolates websites, and its certificate must include *.ipfs.NAME and *.ipns.NAME.
  ApiName:
    Type: String
    Default: ''
    Description: A name for the private API, for example ipfs-api.example.org. It needs ApiCertificateArn. Empty - no name and no TLS.
    AllowedPattern: '[a-z0-9.\-]*'
  ApiCertificateArn:
    Type: String
    Default: ''
    Description: The ACM certificate of the private API.
    AllowedPattern: '(arn:\S+)?'
  Peers:
    Type: String
    Default: '3'
    AllowedValues: ['3', '4', '5']
    Description: Number of peers. You can change it at any time. The fourth is in the first zone, the fifth in the second.
  InstanceType:
    Type: String
    Default: t3.medium
    Description: Instance type. The image and the package must match its processor.
  ImageParameter:
    Type: String
    Default: /aws/service/canonical/ubuntu/server/24.04/stable/current/amd64/hvm/ebs-gp3/ami-id
    Description: Name of the SSM parameter that names the image, with apt, systemd and cloud-init. The default has Session Manager too.
    AllowedPattern: '/[A-Za-z0-9_.\-/]+'
  RootDevice:
    Type: String
    Default: /dev/sda1
    Description: The image's name for its own disk - /dev/sda1 for Ubuntu, /dev/xvda for Debian.
    AllowedPattern: '/dev/[a-z0-9]+'
  Renewal:
    Type: String
    Default: ''
    Description: Any text, such as a date. A new text replaces the machines one by one with the latest image.
    AllowedPattern: '[A-Za-z0-9.:_\-]*'
  VolumeSize:
    Type: Number
    Default: 512
    MinValue: 20
    Description: Size of each peer's volume in GiB. You can increase it later, but not decrease it.
  VolumeThroughput:
    Type: Number
    Default: 125
    MinValue: 125
    MaxValue: 750
    Description: Throughput of each peer's volume in MB/s. Higher values need more than the included 3000 IOPS.
  Volumes:
    Type: CommaDelimitedList
    Default: new,new,new
    Description: For each peer an existing volume, such as one of an earlier stack with this name, or new.
  AlarmEmail:
    Type: String
    Default: ''
    Description: Email address for alarms. Empty - none.

Rules:
  ApiNameNeedsACertificate:
    RuleCondition: !Not [!Equals [!Ref ApiName, '']]
    Assertions:
      - Assert: !Not [!Equals [!Ref ApiCertificateArn, '']]
        AssertDescription: A private API with a name uses TLS and needs ApiCertificateArn.

Conditions:
  HasAdminToken: !Not [!Equals [!Ref AdminTokenParameter, '']]
  MakesAdminToken: !Equals [!Ref AdminTokenParameter, '']
  HasMetricsToken: !Not [!Equals [!Ref MetricsTokenParameter, '']]
  HasCertificate: !Not [!Equals [!Ref CertificateArn, '']]
  HasName: !And [!Not [!Equals [!Ref HostedZoneId, '']], !Not [!Equals [!Ref GatewayName, '']]]
  HasApiCertificate: !Not [!Equals [!Ref ApiCertificateArn, '']]
  HasApiName: !And [!Not [!Equals [!Ref HostedZoneId, '']], !Not [!Equals [!Ref ApiName, '']]]
  HasKey: !Not [!Equals [!Ref KeyArn, '']]
  HasEmail: !Not [!Equals [!Ref AlarmEmail, '']]
  PackageInS3: !Equals [!Select [0, !Split [':', !Ref PackageUrl]], s3]
  HasD: !Not [!Equals [!Ref Peers, '3']]
  HasE: !Equals [!Ref Peers, '5']
  NewVolumeA: !Equals [!Select [0, !Ref Volumes], new]
  NewVolumeB: !Equals [!Select [1, !Ref Volumes], new]
  NewVolumeC: !Equals [!Select [2, !Ref Volumes], new]
  # Volumes may have only three elements.
  NewVolumeD: !And [{Condition: HasD}, !Equals [!Select [3, !Split [',', !Join [',', [!Join [',', !Ref Volumes], new, new]]]], new]]
  NewVolumeE: !And [{Condition: HasE}, !Equals [!Select [4, !Split [',', !Join [',', [!Join [',', !Ref Volumes], new, new]]]], new]]

Resources:

  # --- ports ------------------------------------------------------------------------------------------------------------------

  PeersGroup:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: the peers
      VpcId: !Ref VpcId
      SecurityGroupIngress:
        - {IpProtocol: tcp, FromPort: 4001, ToPort: 4001, CidrIp: 0.0.0.0/0, Description: IPFS}
        - {IpProtocol: udp, FromPort: 4001, ToPort: 4001, CidrIp: 0.0.0.0/0, Description: IPFS over QUIC}
      SecurityGroupEgress:
        - {IpProtocol: '-1', CidrIp: 0.0.0.0/0, Description: the IPFS network and AWS}
      Tags: [{Key: Name, Value: !Sub '${AWS::StackName}-peers'}]
  GatewayGroup:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: the public balancer, open to anyone
      VpcId: !Ref VpcId
      SecurityGroupIngress:
        - {IpProtocol: tcp, FromPort: 80, ToPort: 80, CidrIp: 0.0.0.0/0, Description: HTTP}
        - {IpProtocol: tcp, FromPort: 443, ToPort: 443, CidrIp: 0.0.0.0/0, Description: HTTPS}
      SecurityGroupEgress:
        - {IpProtocol: tcp, FromPort: 8080, ToPort: 8080, DestinationSecurityGroupId: !Ref PeersGroup, Description: gateways}
      Tags: [{Key: Name, Value: !Sub '${AWS::StackName}-gateway'}]
  ClientGroup:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: members may use the private API
      VpcId: !Ref VpcId
      SecurityGroupEgress:
        - {IpProtocol: '-1', CidrIp: 0.0.0.0/0, Description: anywhere}
      Tags: [{Key: Name, Value: !Sub '${AWS::StackName}-clients'}]
  ClusterGroup:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: the private balancer, open to the group of clients only
      VpcId: !Ref VpcId
      SecurityGroupIngress:
        - {IpProtocol: tcp, FromPort: 5001, ToPort: 5001, SourceSecurityGroupId: !Ref ClientGroup, Description: IPFS RPC API}
        - {IpProtocol: tcp, FromPort: 9095, ToPort: 9095, SourceSecurityGroupId: !Ref ClientGroup, Description: cluster REST API}
        - {IpProtocol: tcp, FromPort: 9098, ToPort: 9098, SourceSecurityGroupId: !Ref ClientGroup, Description: S3 API}
      SecurityGroupEgress:
        - {IpProtocol: tcp, FromPort: 9095, ToPort: 9095, DestinationSecurityGroupId: !Ref PeersGroup, Description: private APIs}
        - {IpProtocol: tcp, FromPort: 9098, ToPort: 9098, DestinationSecurityGroupId: !Ref PeersGroup, Description: S3 API}
      Tags: [{Key: Name, Value: !Sub '${AWS::StackName}-cluster'}]
  GatewayToPeers:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      {GroupId: !Ref PeersGroup, SourceSecurityGroupId: !Ref GatewayGroup, IpProtocol: tcp, FromPort: 8080, ToPort: 8080, Description: gateway}
  ClusterToPeers:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      {GroupId: !Ref PeersGroup, SourceSecurityGroupId: !Ref ClusterGroup, IpProtocol: tcp, FromPort: 9095, ToPort: 9095, Description: private API}
  S3ToPeers:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      {GroupId: !Ref PeersGroup, SourceSecurityGroupId: !Ref ClusterGroup, IpProtocol: tcp, FromPort: 9098, ToPort: 9098, Description: S3 API}
  PeersToPeers:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      {GroupId: !Ref PeersGroup, SourceSecurityGroupId: !Ref PeersGroup, IpProtocol: tcp, FromPort: 9096, ToPort: 9096, Description: cluster}
  PeersToApis:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      {GroupId: !Ref PeersGroup, SourceSecurityGroupId: !Ref PeersGroup, IpProtocol: tcp, FromPort: 9095, ToPort: 9095, Description: private API}

  MetricsGroup:
    Type: AWS::EC2::SecurityGroup
    Condition: HasMetricsToken
    Properties:
      GroupDescription: members reach the private ports of the peers, for metrics
      VpcId: !Ref VpcId
      SecurityGroupEgress:
        - {IpProtocol: '-1', CidrIp: 0.0.0.0/0, Description: anywhere}
      Tags: [{Key: Name, Value: !Sub '${AWS::StackName}-metrics'}]
  MetricsToPeers:
    Type: AWS::EC2::SecurityGroupIngress
    Condition: HasMetricsToken
    Properties:
      {GroupId: !Ref PeersGroup, SourceSecurityGroupId: !Ref MetricsGroup, IpProtocol: tcp, FromPort: 9095, ToPort: 9095, Description: metrics}

  # --- the public balancer: 80 and 443 to the gateways ------------------------------------------------------------------------

  GatewayBalancer:
    Type: AWS::ElasticLoadBalancingV2::LoadBalancer
    Properties:
      Type: application
      Scheme: internet-facing
      Subnets: !Ref SubnetIds
      SecurityGroups: [!Ref GatewayGroup]
      LoadBalancerAttributes:
        - {Key: idle_timeout.timeout_seconds, Value: '60'}
        - {Key: routing.http.drop_invalid_header_fields.enabled, Value: 'true'}
  GatewayTargets:
    Type: AWS::ElasticLoadBalancingV2::TargetGroup
    Properties:
      Protocol: HTTP
      Port: 8080
      TargetType: instance
      VpcId: !Ref VpcId
      HealthCheckProtocol: HTTP
      HealthCheckPath: /readyz
      HealthCheckIntervalSeconds: 10
      HealthCheckTimeoutSeconds: 5
      HealthyThresholdCount: 2
      UnhealthyThresholdCount: 2
      Matcher: {HttpCode: '200'}
      TargetGroupAttributes:
        - {Key: deregistration_delay.timeout_seconds, Value: '60'}
  GatewayHttp:
    Type: AWS::ElasticLoadBalancingV2::Listener
    Properties:
      LoadBalancerArn: !Ref GatewayBalancer
      Port: 80
      Protocol: HTTP
      DefaultActions:
        - !If
          - HasCertificate
          - {Type: redirect, RedirectConfig: {Protocol: HTTPS, Port: '443', StatusCode: HTTP_301}}
          - {Type: forward, TargetGroupArn: !Ref GatewayTargets}
  GatewayHttps:
    Type: AWS::ElasticLoadBalancingV2::Listener
    Condition: HasCertificate
    Properties:
      LoadBalancerArn: !Ref GatewayBalancer
      Port: 443
      Protocol: HTTPS
      SslPolicy: ELBSecurityPolicy-TLS13-1-2-2021-06
      Certificates: [{CertificateArn: !Ref CertificateArn}]
      DefaultActions: [{Type: forward, TargetGroupArn: !Ref GatewayTargets}]
  GatewayRecords:
    Type: AWS::Route53::RecordSetGroup
    Condition: HasName
    Properties:
      HostedZoneId: !Ref HostedZoneId
      RecordSets:
        - Name: !Ref GatewayName
          Type: A
          AliasTarget: {DNSName: !GetAtt GatewayBalancer.DNSName, HostedZoneId: !GetAtt GatewayBalancer.CanonicalHostedZoneID}
        - Name: !Sub '*.ipfs.${GatewayName}'
          Type: A
          AliasTarget: {DNSName: !GetAtt GatewayBalancer.DNSName, HostedZoneId: !GetAtt GatewayBalancer.CanonicalHostedZoneID}
        - Name: !Sub '*.ipns.${GatewayName}'
          Type: A
          AliasTarget: {DNSName: !GetAtt GatewayBalancer.DNSName, HostedZoneId: !GetAtt GatewayBalancer.CanonicalHostedZoneID}

  # --- the private balancer: 5001, 9095 and 9098 to the APIs ------------------------------------------------------------------

  ClusterBalancer:
    Type: AWS::ElasticLoadBalancingV2::LoadBalancer
    Properties:
      Type: application
      Scheme: internal
      Subnets: !Ref SubnetIds
      SecurityGroups: [!Ref ClusterGroup]
      LoadBalancerAttributes:
        # ipfs pin add is silent until the content is fetched. This is above cluster.ack_timeout, and below the peers' idle timeout.
        - {Key: idle_timeout.timeout_seconds, Value: '3600'}
        - {Key: routing.http.drop_invalid_header_fields.enabled, Value: 'true'}
  ClusterTargets:
    Type: AWS::ElasticLoadBalancingV2::TargetGroup
    Properties:
      Protocol: HTTP
      Port: 9095
      TargetType: instance
      VpcId: !Ref VpcId
      HealthCheckProtocol: HTTP
      HealthCheckPath: /health
      HealthCheckIntervalSeconds: 10
      HealthCheckTimeoutSeconds: 5
      HealthyThresholdCount: 2
      UnhealthyThresholdCount: 2
      Matcher: {HttpCode: '204'}
      TargetGroupAttributes:
        - {Key: deregistration_delay.timeout_seconds, Value: '60'}
  S3Targets:
    Type: AWS::ElasticLoadBalancingV2::TargetGroup
    Properties:
      Protocol: HTTP
      Port: 9098
      TargetType: instance
      VpcId: !Ref VpcId
      HealthCheckProtocol: HTTP
      HealthCheckPath: /readyz
      HealthCheckIntervalSeconds: 10
      HealthCheckTimeoutSeconds: 5
      HealthyThresholdCount: 2
      UnhealthyThresholdCount: 2
      Matcher: {HttpCode: '200'}
      TargetGroupAttributes:
        - {Key: deregistration_delay.timeout_seconds, Value: '60'}
  ClusterRpc:
    Type: AWS::ElasticLoadBalancingV2::Listener
    Properties:
      LoadBalancerArn: !Ref ClusterBalancer
      Port: 5001
      Protocol: !If [HasApiCertificate, HTTPS, HTTP]
      SslPolicy: !If [HasApiCertificate, ELBSecurityPolicy-TLS13-1-2-2021-06, !Ref 'AWS::NoValue']
      Certificates: !If [HasApiCertificate, [{CertificateArn: !Ref ApiCertificateArn}], !Ref 'AWS::NoValue']
      DefaultActions: [{Type: forward, TargetGroupArn: !Ref ClusterTargets}]
  ClusterRest:
    Type: AWS::ElasticLoadBalancingV2::Listener
    Properties:
      LoadBalancerArn: !Ref ClusterBalancer
      Port: 9095
      Protocol: !If [HasApiCertificate, HTTPS, HTTP]
      SslPolicy: !If [HasApiCertificate, ELBSecurityPolicy-TLS13-1-2-2021-06, !Ref 'AWS::NoValue']
      Certificates: !If [HasApiCertificate, [{CertificateArn: !Ref ApiCertificateArn}], !Ref 'AWS::NoValue']
      DefaultActions: [{Type: forward, TargetGroupArn: !Ref ClusterTargets}]
  ClusterS3:
    Type: AWS::ElasticLoadBalancingV2::Listener
    Properties:
      LoadBalancerArn: !Ref ClusterBalancer
      Port: 9098
      Protocol: !If [HasApiCertificate, HTTPS, HTTP]
      SslPolicy: !If [HasApiCertificate, ELBSecurityPolicy-TLS13-1-2-2021-06, !Ref 'AWS::NoValue']
      Certificates: !If [HasApiCertificate, [{CertificateArn: !Ref ApiCertificateArn}], !Ref 'AWS::NoValue']
      DefaultActions: [{Type: forward, TargetGroupArn: !Ref S3Targets}]
  ApiRecord:
    Type: AWS::Route53::RecordSetGroup
    Condition: HasApiName
    Properties:
      HostedZoneId: !Ref HostedZoneId
      RecordSets:
        - Name: !Ref ApiName
          Type: A
          AliasTarget: {DNSName: !GetAtt ClusterBalancer.DNSName, HostedZoneId: !GetAtt ClusterBalancer.CanonicalHostedZoneID}

  # --- the admin token, unless there is one -----------------------------------------------------------------------------------

  AdminToken:
    Type: AWS::SecretsManager::Secret
    Condition: MakesAdminToken
    Properties:
      Name: !Sub 'underlay/${AWS::StackName}/admin-token'
      Description: The admin token of an underlay cluster.
      KmsKeyId: !If [HasKey, !Ref KeyArn, !Ref 'AWS::NoValue']
      GenerateSecretString: {PasswordLength: 64, ExcludePunctuation: true}

  # --- permissions of a machine -----------------------------------------------------------------------------------------------

  PeerRole:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Version: '2012-10-17'
        Statement: [{Effect: Allow, Principal: {Service: ec2.amazonaws.com}, Action: 'sts:AssumeRole'}]
      Policies:
        - PolicyName: peer
          PolicyDocument:
            Version: '2012-10-17'
            Statement:
              - Sid: FindPeersAndVolume
                Effect: Allow
                Action: ['ec2:DescribeInstances', 'ec2:DescribeVolumes']
                Resource: '*'
              - Sid: AttachOwnVolumes
                Effect: Allow
                Action: 'ec2:AttachVolume'
                Resource:
                  - !Sub 'arn:${AWS::Partition}:ec2:${AWS::Region}:${AWS::AccountId}:volume/*'
                  - !Sub 'arn:${AWS::Partition}:ec2:${AWS::Region}:${AWS::AccountId}:instance/*'
                Condition: {StringEquals: {'aws:ResourceTag/underlay:cluster': !Ref 'AWS::StackName'}}
              - Sid: ReadSecretsAndGenesis
                Effect: Allow
                Action: 'ssm:GetParameter'
                Resource:
                  - !Sub 'arn:${AWS::Partition}:ssm:${AWS::Region}:${AWS::AccountId}:parameter${SecretParameter}'
                  - !Sub 'arn:${AWS::Partition}:ssm:${AWS::Region}:${AWS::AccountId}:parameter/underlay/${AWS::StackName}/genesis*'
                  - !If
                    - HasAdminToken
                    - !Sub 'arn:${AWS::Partition}:ssm:${AWS::Region}:${AWS::AccountId}:parameter${AdminTokenParameter}'
                    - !Sub 'arn:${AWS::Partition}:ssm:${AWS::Region}:${AWS::AccountId}:parameter/aws/reference/secretsmanager/underlay/${AWS::StackName}/admin-token'
                  - !If
                    - HasMetricsToken
                    - !Sub 'arn:${AWS::Partition}:ssm:${AWS::Region}:${AWS::AccountId}:parameter${MetricsTokenParameter}'
                    - !Ref 'AWS::NoValue'
              - Sid: RecordGenesis
                Effect: Allow
                Action: 'ssm:PutParameter'
                Resource: !Sub 'arn:${AWS::Partition}:ssm:${AWS::Region}:${AWS::AccountId}:parameter/underlay/${AWS::StackName}/genesis*'
                Condition: {StringEquals: {'ssm:Overwrite': 'false'}}
              - Sid: TellTheStack
                Effect: Allow
                Action: 'cloudformation:SignalResource'
                Resource: !Sub 'arn:${AWS::Partition}:cloudformation:${AWS::Region}:${AWS::AccountId}:stack/${AWS::StackName}/*'
              - Sid: EndWhenDrained
                Effect: Allow
                Action: 'autoscaling:CompleteLifecycleAction'
                Resource: !Sub 'arn:${AWS::Partition}:autoscaling:${AWS::Region}:${AWS::AccountId}:autoScalingGroup:*:autoScalingGroupName/${AWS::StackName}-Slot*'
              - Sid: KeepBackups
                Effect: Allow
                Action: 's3:PutObject'
                Resource: !Sub '${Backups.Arn}/*'
              - Sid: SessionManager
                Effect: Allow
                Action:
                  - 'ssm:UpdateInstanceInformation'
                  - 'ssmmessages:CreateControlChannel'
                  - 'ssmmessages:CreateDataChannel'
                  - 'ssmmessages:OpenControlChannel'
                  - 'ssmmessages:OpenDataChannel'
                Resource: '*'
  PackagePolicy:
    Type: AWS::IAM::Policy
    Condition: PackageInS3
    Properties:
      PolicyName: package
      Roles: [!Ref PeerRole]
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
          - Sid: FetchPackage
            Effect: Allow
            Action: 's3:GetObject'
            Resource: !Join ['', ['arn:', !Ref 'AWS::Partition', ':s3:::', !Select [1, !Split ['://', !Ref PackageUrl]]]]
  TokenPolicy:
    Type: AWS::IAM::Policy
    Condition: MakesAdminToken
    Properties:
      PolicyName: token
      Roles: [!Ref PeerRole]
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
          - Sid: ReadAdminToken
            Effect: Allow
            Action: 'secretsmanager:GetSecretValue'
            Resource: !Sub 'arn:${AWS::Partition}:secretsmanager:${AWS::Region}:${AWS::AccountId}:secret:underlay/${AWS::StackName}/admin-token-*'
  KeyPolicy:
    Type: AWS::IAM::Policy
    Condition: HasKey
    Properties:
      PolicyName: key
      Roles: [!Ref PeerRole, !Ref SnapshotRole]
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
          - Sid: OpenSecretsAndVolumes
            Effect: Allow
            Action: ['kms:Decrypt', 'kms:DescribeKey', 'kms:GenerateDataKeyWithoutPlaintext', 'kms:ReEncryptFrom', 'kms:ReEncryptTo']
            Resource: !Ref KeyArn
          - Sid: LetEC2UseIt
            Effect: Allow
            Action: 'kms:CreateGrant'
            Resource: !Ref KeyArn
            Condition: {Bool: {'kms:GrantIsForAWSResource': 'true'}}
  PeerProfile:
    Type: AWS::IAM::InstanceProfile
    Properties:
      Roles: [!Ref PeerRole]

  # --- the machines: all are alike, and their tags name the slot and the volume -----------------------------------------------

  Machine:
    Type: AWS::EC2::LaunchTemplate
    Properties:
      LaunchTemplateData:
        ImageId: !Sub 'resolve:ssm:${ImageParameter}'
        InstanceType: !Ref InstanceType
        IamInstanceProfile: {Arn: !GetAtt PeerProfile.Arn}
        NetworkInterfaces: [{DeviceIndex: 0, AssociatePublicIpAddress: true, Groups: [!Ref PeersGroup]}]
        MetadataOptions: {HttpTokens: required, HttpEndpoint: enabled, HttpPutResponseHopLimit: 1, InstanceMetadataTags: enabled}
        Monitoring: {Enabled: true}
        BlockDeviceMappings:
          - DeviceName: !Ref RootDevice
            Ebs: {VolumeType: gp3, VolumeSize: 16, Encrypted: true, DeleteOnTermination: true}
        UserData:
          Fn::Base64: !Sub |
            #cloud-config
            # ${Renewal}
            write_files:
              - path: /etc/underlay/boot.env
                content: |
                  CLUSTER='${AWS::StackName}'
                  AWS_REGION='${AWS::Region}'
                  PACKAGE_URL='${PackageUrl}'
                  PACKAGE_SHA256='${PackageSha256}'
                  SECRET_PARAMETER='${SecretParameter}'
                  ADMIN_TOKEN_PARAMETER='${AdminTokenParameter}'
                  : "${!ADMIN_TOKEN_PARAMETER:=/aws/reference/secretsmanager/underlay/${AWS::StackName}/admin-token}"
                  METRICS_TOKEN_PARAMETER='${MetricsTokenParameter}'
                  BACKUPS='${Backups}'
                  GATEWAY_NAME='${GatewayName}'
                  GATEWAY_KIND='${GatewayKind}'
              - path: /usr/local/sbin/underlay-install
                permissions: '0755'
                content: |
                  #!/bin/bash
                  # Installs the package that boot.env names and hands over to the boot script in it. May be run again.
                  set -euo pipefail
                  . /etc/underlay/boot.env
                  work=$(mktemp -d)
                  trap 'rm -rf "$work"' EXIT
                  chmod 755 "$work"
                  case $PACKAGE_URL in
                  s3://*)
                    command -v aws >/dev/null || snap install aws-cli --classic || { apt-get update -q && apt-get install -qy awscli; }
                    until aws --region "$AWS_REGION" s3 cp --no-progress "$PACKAGE_URL" "$work/underlay.deb"; do sleep 10; done
                    ;;
                  *) curl -fsSL --retry 10 --retry-all-errors -o "$work/underlay.deb" "$PACKAGE_URL" ;;
                  esac
                  echo "$PACKAGE_SHA256  $work/underlay.deb" | sha256sum --check --quiet
                  export DEBIAN_FRONTEND=noninteractive
                  apt-get install -qy --allow-downgrades -o Dpkg::Options::=--force-confold "$work/underlay.deb"
                  /usr/lib/underlay/aws-boot
            runcmd:
              - [/usr/local/sbin/underlay-install]

  # --- slots: each is a volume in a zone and its machine. They change one after the other. ------------------------------------

  VolumeA:
    Type: AWS::EC2::Volume
    Condition: NewVolumeA
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties:
      AvailabilityZone: !Select [0, !Ref Zones]
      Size: !Ref VolumeSize
      VolumeType: gp3
      Throughput: !Ref VolumeThroughput
      Encrypted: true
      KmsKeyId: !If [HasKey, !Ref KeyArn, !Ref 'AWS::NoValue']
      Tags:
        - {Key: Name, Value: !Sub '${AWS::StackName}-a'}
        - {Key: 'underlay:cluster', Value: !Ref 'AWS::StackName'}
        - {Key: 'underlay:slot', Value: a}
  SlotA:
    Type: AWS::AutoScaling::AutoScalingGroup
    UpdatePolicy:
      AutoScalingRollingUpdate:
        MinInstancesInService: 0
        MaxBatchSize: 1
        WaitOnResourceSignals: true
        PauseTime: PT30M
        SuspendProcesses: [AlarmNotification, AZRebalance, HealthCheck, ReplaceUnhealthy, ScheduledActions]
    Properties:
      MinSize: '1'
      MaxSize: '1'
      DesiredCapacity: '1'
      HealthCheckType: EC2
      VPCZoneIdentifier: [!Select [0, !Ref SubnetIds]]
      LaunchTemplate: {LaunchTemplateId: !Ref Machine, Version: !GetAtt Machine.LatestVersionNumber}
      TargetGroupARNs: [!Ref GatewayTargets, !Ref ClusterTargets, !Ref S3Targets]
      LifecycleHookSpecificationList:
        - {LifecycleHookName: drain, LifecycleTransition: 'autoscaling:EC2_INSTANCE_TERMINATING', HeartbeatTimeout: 90, DefaultResult: CONTINUE}
      Tags:
        - {Key: Name, Value: !Sub '${AWS::StackName}-a', PropagateAtLaunch: true}
        - {Key: 'underlay:cluster', Value: !Ref 'AWS::StackName', PropagateAtLaunch: true}
        - {Key: 'underlay:slot', Value: a, PropagateAtLaunch: true}
        - {Key: 'underlay:volume', Value: !If [NewVolumeA, !Ref VolumeA, !Select [0, !Ref Volumes]], PropagateAtLaunch: true}
        - {Key: 'underlay:genesis', Value: !Sub '/underlay/${AWS::StackName}/genesis-${PeersGroup.GroupId}', PropagateAtLaunch: true}
  VolumeB:
    Type: AWS::EC2::Volume
    Condition: NewVolumeB
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties:
      AvailabilityZone: !Select [1, !Ref Zones]
      Size: !Ref VolumeSize
      VolumeType: gp3
      Throughput: !Ref VolumeThroughput
      Encrypted: true
      KmsKeyId: !If [HasKey, !Ref KeyArn, !Ref 'AWS::NoValue']
      Tags:
        - {Key: Name, Value: !Sub '${AWS::StackName}-b'}
        - {Key: 'underlay:cluster', Value: !Ref 'AWS::StackName'}
        - {Key: 'underlay:slot', Value: b}
  SlotB:
    Type: AWS::AutoScaling::AutoScalingGroup
    DependsOn: SlotA
    UpdatePolicy:
      AutoScalingRollingUpdate:
        MinInstancesInService: 0
        MaxBatchSize: 1
        WaitOnResourceSignals: true
        PauseTime: PT30M
        SuspendProcesses: [AlarmNotification, AZRebalance, HealthCheck, ReplaceUnhealthy, ScheduledActions]
    Properties:
      MinSize: '1'
      MaxSize: '1'
      DesiredCapacity: '1'
      HealthCheckType: EC2
      VPCZoneIdentifier: [!Select [1, !Ref SubnetIds]]
      LaunchTemplate: {LaunchTemplateId: !Ref Machine, Version: !GetAtt Machine.LatestVersionNumber}
      TargetGroupARNs: [!Ref GatewayTargets, !Ref ClusterTargets, !Ref S3Targets]
      LifecycleHookSpecificationList:
        - {LifecycleHookName: drain, LifecycleTransition: 'autoscaling:EC2_INSTANCE_TERMINATING', HeartbeatTimeout: 90, DefaultResult: CONTINUE}
      Tags:
        - {Key: Name, Value: !Sub '${AWS::StackName}-b', PropagateAtLaunch: true}
        - {Key: 'underlay:cluster', Value: !Ref 'AWS::StackName', PropagateAtLaunch: true}
        - {Key: 'underlay:slot', Value: b, PropagateAtLaunch: true}
        - {Key: 'underlay:volume', Value: !If [NewVolumeB, !Ref VolumeB, !Select [1, !Ref Volumes]], PropagateAtLaunch: true}
        - {Key: 'underlay:genesis', Value: !Sub '/underlay/${AWS::StackName}/genesis-${PeersGroup.GroupId}', PropagateAtLaunch: true}
  VolumeC:
    Type: AWS::EC2::Volume
    Condition: NewVolumeC
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties:
      AvailabilityZone: !Select [2, !Ref Zones]
      Size: !Ref VolumeSize
      VolumeType: gp3
      Throughput: !Ref VolumeThroughput
      Encrypted: true
      KmsKeyId: !If [HasKey, !Ref KeyArn, !Ref 'AWS::NoValue']
      Tags:
        - {Key: Name, Value: !Sub '${AWS::StackName}-c'}
        - {Key: 'underlay:cluster', Value: !Ref 'AWS::StackName'}
        - {Key: 'underlay:slot', Value: c}
  SlotC:
    Type: AWS::AutoScaling::AutoScalingGroup
    DependsOn: SlotB
    UpdatePolicy:
      AutoScalingRollingUpdate:
        MinInstancesInService: 0
        MaxBatchSize: 1
        WaitOnResourceSignals: true
        PauseTime: PT30M
        SuspendProcesses: [AlarmNotification, AZRebalance, HealthCheck, ReplaceUnhealthy, ScheduledActions]
    Properties:
      MinSize: '1'
      MaxSize: '1'
      DesiredCapacity: '1'
      HealthCheckType: EC2
      VPCZoneIdentifier: [!Select [2, !Ref SubnetIds]]
      LaunchTemplate: {LaunchTemplateId: !Ref Machine, Version: !GetAtt Machine.LatestVersionNumber}
      TargetGroupARNs: [!Ref GatewayTargets, !Ref ClusterTargets, !Ref S3Targets]
      LifecycleHookSpecificationList:
        - {LifecycleHookName: drain, LifecycleTransition: 'autoscaling:EC2_INSTANCE_TERMINATING', HeartbeatTimeout: 90, DefaultResult: CONTINUE}
      Tags:
        - {Key: Name, Value: !Sub '${AWS::StackName}-c', PropagateAtLaunch: true}
        - {Key: 'underlay:cluster', Value: !Ref 'AWS::StackName', PropagateAtLaunch: true}
        - {Key: 'underlay:slot', Value: c, PropagateAtLaunch: true}
        - {Key: 'underlay:volume', Value: !If [NewVolumeC, !Ref VolumeC, !Select [2, !Ref Volumes]], PropagateAtLaunch: true}
        - {Key: 'underlay:genesis', Value: !Sub '/underlay/${AWS::StackName}/genesis-${PeersGroup.GroupId}', PropagateAtLaunch: true}
  # The first three found the cluster.
  Formed:
    Type: AWS::CloudFormation::WaitCondition
    DependsOn: SlotC
    CreationPolicy:
      ResourceSignal: {Count: 3, Timeout: PT30M}

  # --- more slots, each made when the peers before it take part --------------------------------------------------------------

  VolumeD:
    Type: AWS::EC2::Volume
    Condition: NewVolumeD
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties:
      AvailabilityZone: !Select [0, !Ref Zones]
      Size: !Ref VolumeSize
      VolumeType: gp3
      Throughput: !Ref VolumeThroughput
      Encrypted: true
      KmsKeyId: !If [HasKey, !Ref KeyArn, !Ref 'AWS::NoValue']
      Tags:
        - {Key: Name, Value: !Sub '${AWS::StackName}-d'}
        - {Key: 'underlay:cluster', Value: !Ref 'AWS::StackName'}
        - {Key: 'underlay:slot', Value: d}
  SlotD:
    Type: AWS::AutoScaling::AutoScalingGroup
    Condition: HasD
    DependsOn: [SlotC, Formed]
    CreationPolicy:
      ResourceSignal: {Timeout: PT30M}
    UpdatePolicy:
      AutoScalingRollingUpdate:
        MinInstancesInService: 0
        MaxBatchSize: 1
        WaitOnResourceSignals: true
        PauseTime: PT30M
        SuspendProcesses: [AlarmNotification, AZRebalance, HealthCheck, ReplaceUnhealthy, ScheduledActions]
    Properties:
      MinSize: '1'
      MaxSize: '1'
      DesiredCapacity: '1'
      HealthCheckType: EC2
      VPCZoneIdentifier: [!Select [0, !Ref SubnetIds]]
      LaunchTemplate: {LaunchTemplateId: !Ref Machine, Version: !GetAtt Machine.LatestVersionNumber}
      TargetGroupARNs: [!Ref GatewayTargets, !Ref ClusterTargets, !Ref S3Targets]
      LifecycleHookSpecificationList:
        - {LifecycleHookName: drain, LifecycleTransition: 'autoscaling:EC2_INSTANCE_TERMINATING', HeartbeatTimeout: 90, DefaultResult: CONTINUE}
      Tags:
        - {Key: Name, Value: !Sub '${AWS::StackName}-d', PropagateAtLaunch: true}
        - {Key: 'underlay:cluster', Value: !Ref 'AWS::StackName', PropagateAtLaunch: true}
        - {Key: 'underlay:slot', Value: d, PropagateAtLaunch: true}
        - Key: 'underlay:volume'
          Value: !If [NewVolumeD, !Ref VolumeD, !Select [3, !Split [',', !Join [',', [!Join [',', !Ref Volumes], new, new]]]]]
          PropagateAtLaunch: true
        - {Key: 'underlay:genesis', Value: !Sub '/underlay/${AWS::StackName}/genesis-${PeersGroup.GroupId}', PropagateAtLaunch: true}
  VolumeE:
    Type: AWS::EC2::Volume
    Condition: NewVolumeE
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties:
      AvailabilityZone: !Select [1, !Ref Zones]
      Size: !Ref VolumeSize
      VolumeType: gp3
      Throughput: !Ref VolumeThroughput
      Encrypted: true
      KmsKeyId: !If [HasKey, !Ref KeyArn, !Ref 'AWS::NoValue']
      Tags:
        - {Key: Name, Value: !Sub '${AWS::StackName}-e'}
        - {Key: 'underlay:cluster', Value: !Ref 'AWS::StackName'}
        - {Key: 'underlay:slot', Value: e}
  SlotE:
    Type: AWS::AutoScaling::AutoScalingGroup
    Condition: HasE
    DependsOn: SlotD
    CreationPolicy:
      ResourceSignal: {Timeout: PT30M}
    UpdatePolicy:
      AutoScalingRollingUpdate:
        MinInstancesInService: 0
        MaxBatchSize: 1
        WaitOnResourceSignals: true
        PauseTime: PT30M
        SuspendProcesses: [AlarmNotification, AZRebalance, HealthCheck, ReplaceUnhealthy, ScheduledActions]
    Properties:
      MinSize: '1'
      MaxSize: '1'
      DesiredCapacity: '1'
      HealthCheckType: EC2
      VPCZoneIdentifier: [!Select [1, !Ref SubnetIds]]
      LaunchTemplate: {LaunchTemplateId: !Ref Machine, Version: !GetAtt Machine.LatestVersionNumber}
      TargetGroupARNs: [!Ref GatewayTargets, !Ref ClusterTargets, !Ref S3Targets]
      LifecycleHookSpecificationList:
        - {LifecycleHookName: drain, LifecycleTransition: 'autoscaling:EC2_INSTANCE_TERMINATING', HeartbeatTimeout: 90, DefaultResult: CONTINUE}
      Tags:
        - {Key: Name, Value: !Sub '${AWS::StackName}-e', PropagateAtLaunch: true}
        - {Key: 'underlay:cluster', Value: !Ref 'AWS::StackName', PropagateAtLaunch: true}
        - {Key: 'underlay:slot', Value: e, PropagateAtLaunch: true}
        - Key: 'underlay:volume'
          Value: !If [NewVolumeE, !Ref VolumeE, !Select [4, !Split [',', !Join [',', [!Join [',', !Ref Volumes], new, new]]]]]
          PropagateAtLaunch: true
        - {Key: 'underlay:genesis', Value: !Sub '/underlay/${AWS::StackName}/genesis-${PeersGroup.GroupId}', PropagateAtLaunch: true}

  # --- copies -----------------------------------------------------------------------------------------------------------------

  Backups:
    Type: AWS::S3::Bucket
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties:
      BucketEncryption:
        ServerSideEncryptionConfiguration: [{ServerSideEncryptionByDefault: {SSEAlgorithm: AES256}}]
      PublicAccessBlockConfiguration: {BlockPublicAcls: true, BlockPublicPolicy: true, IgnorePublicAcls: true, RestrictPublicBuckets: true}
      # An overwritten backup stays for a month. The latest one never expires.
      VersioningConfiguration: {Status: Enabled}
      LifecycleConfiguration:
        Rules:
          - {Id: old, Status: Enabled, Prefix: !Sub '${AWS::StackName}/20', ExpirationInDays: 30}
          - {Id: overwritten, Status: Enabled, NoncurrentVersionExpiration: {NoncurrentDays: 30}}
  SnapshotRole:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Version: '2012-10-17'
        Statement: [{Effect: Allow, Principal: {Service: dlm.amazonaws.com}, Action: 'sts:AssumeRole'}]
      ManagedPolicyArns: [!Sub 'arn:${AWS::Partition}:iam::aws:policy/service-role/AWSDataLifecycleManagerServiceRole']
  Snapshots:
    Type: AWS::DLM::LifecyclePolicy
    Properties:
      Description: daily volume snapshots - kept for a week
      State: ENABLED
      ExecutionRoleArn: !GetAtt SnapshotRole.Arn
      PolicyDetails:
        ResourceTypes: [VOLUME]
        TargetTags: [{Key: 'underlay:cluster', Value: !Ref 'AWS::StackName'}]
        Schedules:
          - Name: daily
            CreateRule: {Interval: 24, IntervalUnit: HOURS, Times: ['03:00']}
            RetainRule: {Count: 7}
            CopyTags: true

  # --- alarms -----------------------------------------------------------------------------------------------------------------

  AlarmTopic:
    Type: AWS::SNS::Topic
    Condition: HasEmail
    Properties:
      Subscription: [{Protocol: email, Endpoint: !Ref AlarmEmail}]
  GatewayPeerOut:
    Type: AWS::CloudWatch::Alarm
    Properties:
      AlarmDescription: A peer's gateway is not ready. See docs/operate/alerts.md.
      Namespace: AWS/ApplicationELB
      MetricName: HealthyHostCount
      Dimensions:
        - {Name: LoadBalancer, Value: !GetAtt GatewayBalancer.LoadBalancerFullName}
        - {Name: TargetGroup, Value: !GetAtt GatewayTargets.TargetGroupFullName}
      Statistic: Minimum
      Period: 60
      EvaluationPeriods: 10
      Threshold: !Ref Peers
      ComparisonOperator: LessThanThreshold
      TreatMissingData: breaching
      AlarmActions: !If [HasEmail, [!Ref AlarmTopic], !Ref 'AWS::NoValue']
  ClusterPeerOut:
    Type: AWS::CloudWatch::Alarm
    Properties:
      AlarmDescription: A peer takes no part in the cluster. See docs/operate/alerts.md.
      Namespace: AWS/ApplicationELB
      MetricName: HealthyHostCount
      Dimensions:
        - {Name: LoadBalancer, Value: !GetAtt ClusterBalancer.LoadBalancerFullName}
        - {Name: TargetGroup, Value: !GetAtt ClusterTargets.TargetGroupFullName}
      Statistic: Minimum
      Period: 60
      EvaluationPeriods: 10
      Threshold: !Ref Peers
      ComparisonOperator: LessThanThreshold
      TreatMissingData: breaching
      AlarmActions: !If [HasEmail, [!Ref AlarmTopic], !Ref 'AWS::NoValue']
  QuorumLost:
    Type: AWS::CloudWatch::Alarm
    Properties:
      AlarmDescription: Less than a majority of the peers takes part in the cluster, so nothing can be changed. See docs/operate/alerts.md.
      Namespace: AWS/ApplicationELB
      MetricName: HealthyHostCount
      Dimensions:
        - {Name: LoadBalancer, Value: !GetAtt ClusterBalancer.LoadBalancerFullName}
        - {Name: TargetGroup, Value: !GetAtt ClusterTargets.TargetGroupFullName}
      Statistic: Minimum
      Period: 60
      EvaluationPeriods: 2
      Threshold: !If [HasD, 3, 2]
      ComparisonOperator: LessThanThreshold
      TreatMissingData: breaching
      AlarmActions: !If [HasEmail, [!Ref AlarmTopic], !Ref 'AWS::NoValue']
  GatewayErrors:
    Type: AWS::CloudWatch::Alarm
    Properties:
      AlarmDescription: The gateways answer more than 50 requests a minute with 5xx. See docs/operate/alerts.md.
      Namespace: AWS/ApplicationELB
      MetricName: HTTPCode_Target_5XX_Count
      Dimensions: [{Name: LoadBalancer, Value: !GetAtt GatewayBalancer.LoadBalancerFullName}]
      Statistic: Sum
      Period: 60
      EvaluationPeriods: 5
      Threshold: 50
      ComparisonOperator: GreaterThanThreshold
      TreatMissingData: notBreaching
      AlarmActions: !If [HasEmail, [!Ref AlarmTopic], !Ref 'AWS::NoValue']

Outputs:
  GatewayUrl:
    Description: The public gateway.
    Value: !If
      - HasName
      - !If [HasCertificate, !Sub 'https://${GatewayName}', !Sub 'http://${GatewayName}']
      - !Sub 'http://${GatewayBalancer.DNSName}'
  RpcUrl:
    Description: The IPFS RPC API, from instances in the client security group.
    Value: !If [HasApiName, !Sub 'https://${ApiName}:5001', !Sub 'http://${ClusterBalancer.DNSName}:5001']
  RestUrl:
    Description: The cluster REST API, from instances in the client security group.
    Value: !If [HasApiName, !Sub 'https://${ApiName}:9095', !Sub 'http://${ClusterBalancer.DNSName}:9095']
  S3Url:
    Description: The S3 API, from instances in the client security group.
    Value: !If [HasApiName, !Sub 'https://${ApiName}:9098', !Sub 'http://${ClusterBalancer.DNSName}:9098']
  AdminToken:
    Condition: MakesAdminToken
    Description: ARN of the secret with the admin token of the private API. aws secretsmanager get-secret-value shows it.
    Value: !Ref AdminToken
  ClientSecurityGroup:
    Description: Security group for clients of the private API.
    Value: !Ref ClientGroup
  MetricsSecurityGroup:
    Condition: HasMetricsToken
    Description: Security group for Prometheus.
    Value: !Ref MetricsGroup
  BackupBucket:
    Description: Bucket with the backups. It stays when the stack is deleted.
    Value: !Ref Backups
  PeerVolumes:
    Description: The volumes of the peers, in the order of their slots. They stay when the stack is deleted.
    Value: !Join
      - ''
      - - !If [NewVolumeA, !Ref VolumeA, !Select [0, !Ref Volumes]]
        - ','
        - !If [NewVolumeB, !Ref VolumeB, !Select [1, !Ref Volumes]]
        - ','
        - !If [NewVolumeC, !Ref VolumeC, !Select [2, !Ref Volumes]]
        - !If [HasD, ',', '']
        - !If [NewVolumeD, !Ref VolumeD, !If [HasD, !Select [3, !Split [',', !Join [',', [!Join [',', !Ref Volumes], new, new]]]], '']]
        - !If [HasE, ',', '']
        - !If [NewVolumeE, !Ref VolumeE, !If [HasE, !Select [4, !Split [',', !Join [',', [!Join [',', !Ref Volumes], new, new]]]], '']]
