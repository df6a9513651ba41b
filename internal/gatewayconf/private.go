package gatewayconf

// PrivatePath is the path below which features serve links that must stay private. Their secrets
// belong in the query.
const PrivatePath = "/_underlay/"
