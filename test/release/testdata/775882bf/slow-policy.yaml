tenants:
  - name: shop
    members: ["digest:shop:dzbWUe+BoZHFZvyDrDT/LzC6kmA=", "sasl:shop", "x509:CN=shop,O=Acme"]
    sessions: 100
    watches: 1000
    readsPerSecond: 5000
    writesPerSecond: 500
  - name: billing
    members: ["digest:billing:dHGgc9lSFMVT6EX5+eMl9Yj90yU=", "uri:spiffe://acme.test/billing", "ip:192.0.2.0/24"]
    sessions: 1
    oldClients: true
    dryRun: true
paths:
  /teams/shop: { access: { shop: cdrwa }, znodes: 2, bytes: 1000, slowFrom: 0.8 }
  /teams/billing: { access: { billing: cdrwa, shop: r }, protect: true }
  /teams/trial: { access: {}, dryRun: true }
