# No rules: the default format.
includeObjectNames: ["org.apache.ZooKeeperService:*"]
