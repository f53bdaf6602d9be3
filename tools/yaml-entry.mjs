// The part of the YAML library that the tenant policy and the JMX exporter's rules use.
export { isMap, isScalar, isSeq, parseDocument, visit } from 'yaml';
