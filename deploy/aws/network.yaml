AWSTemplateFormatVersion: '2010-09-09'
Description: A network for an underlay cluster - a VPC with a public subnet in each of three zones. An existing one does as well.

Parameters:
  Cidr:
    Type: String
    Default: 10.42.0.0/16
    Description: The addresses of the VPC.
    AllowedPattern: '\d+\.\d+\.\d+\.\d+/(1[6-9]|2[0-4])'
  SubnetCidrs:
    Type: CommaDelimitedList
    Default: 10.42.0.0/20,10.42.16.0/20,10.42.32.0/20
    Description: Those of the three subnets, parts of it.
  Zones:
    Type: CommaDelimitedList
    Default: any,any,any
    Description: >-
      Three zones that have the type of your machines, for example eu-central-1a,eu-central-1b,eu-central-1c. any - the first three
      with a default subnet, which fails if there are fewer.
      A region with two zones cannot have a cluster that survives the loss of any zone.

Conditions:
  HasZones: !Not [!Equals [!Select [0, !Ref Zones], any]]

Resources:
  Vpc:
    Type: AWS::EC2::VPC
    Properties:
      CidrBlock: !Ref Cidr
      EnableDnsHostnames: true
      EnableDnsSupport: true
      Tags: [{Key: Name, Value: !Ref 'AWS::StackName'}]
  InternetGateway:
    Type: AWS::EC2::InternetGateway
    Properties:
      Tags: [{Key: Name, Value: !Ref 'AWS::StackName'}]
  InternetGatewayAttachment:
    Type: AWS::EC2::VPCGatewayAttachment
    Properties: {VpcId: !Ref Vpc, InternetGatewayId: !Ref InternetGateway}
  RouteTable:
    Type: AWS::EC2::RouteTable
    Properties:
      VpcId: !Ref Vpc
      Tags: [{Key: Name, Value: !Ref 'AWS::StackName'}]
  DefaultRoute:
    Type: AWS::EC2::Route
    DependsOn: InternetGatewayAttachment
    Properties: {RouteTableId: !Ref RouteTable, DestinationCidrBlock: 0.0.0.0/0, GatewayId: !Ref InternetGateway}

  SubnetA:
    Type: AWS::EC2::Subnet
    Properties:
      VpcId: !Ref Vpc
      AvailabilityZone: !If [HasZones, !Select [0, !Ref Zones], !Select [0, !GetAZs '']]
      CidrBlock: !Select [0, !Ref SubnetCidrs]
      MapPublicIpOnLaunch: true
      Tags: [{Key: Name, Value: !Sub '${AWS::StackName}-a'}]
  SubnetB:
    Type: AWS::EC2::Subnet
    Properties:
      VpcId: !Ref Vpc
      AvailabilityZone: !If [HasZones, !Select [1, !Ref Zones], !Select [1, !GetAZs '']]
      CidrBlock: !Select [1, !Ref SubnetCidrs]
      MapPublicIpOnLaunch: true
      Tags: [{Key: Name, Value: !Sub '${AWS::StackName}-b'}]
  SubnetC:
    Type: AWS::EC2::Subnet
    Properties:
      VpcId: !Ref Vpc
      AvailabilityZone: !If [HasZones, !Select [2, !Ref Zones], !Select [2, !GetAZs '']]
      CidrBlock: !Select [2, !Ref SubnetCidrs]
      MapPublicIpOnLaunch: true
      Tags: [{Key: Name, Value: !Sub '${AWS::StackName}-c'}]
  SubnetARoutes:
    Type: AWS::EC2::SubnetRouteTableAssociation
    Properties: {SubnetId: !Ref SubnetA, RouteTableId: !Ref RouteTable}
  SubnetBRoutes:
    Type: AWS::EC2::SubnetRouteTableAssociation
    Properties: {SubnetId: !Ref SubnetB, RouteTableId: !Ref RouteTable}
  SubnetCRoutes:
    Type: AWS::EC2::SubnetRouteTableAssociation
    Properties: {SubnetId: !Ref SubnetC, RouteTableId: !Ref RouteTable}

Outputs:
  VpcId:
    Description: The network, for the cluster's stack.
    Value: !Ref Vpc
  SubnetIds:
    Description: Its public subnets, one in each zone.
    Value: !Join [',', [!Ref SubnetA, !Ref SubnetB, !Ref SubnetC]]
  Zones:
    Description: The zones of these subnets, in the same order.
    Value: !If
      - HasZones
      - !Join [',', !Ref Zones]
      - !Join [',', [!Select [0, !GetAZs ''], !Select [1, !GetAZs ''], !Select [2, !GetAZs '']]]
