// The class path resources that HDFS and HBase read.

export function writeHadoopFiles(site, name, settings) {
  const entries = Object.entries(settings).map(
    ([key, value]) => `  <property><name>${key}</name><value>${value}</value></property>\n`,
  );
  site.write(`classes/${name}`, `<configuration>\n${entries.join('')}</configuration>\n`);
  const log = [
    'log4j.rootLogger=INFO, console',
    'log4j.appender.console=org.apache.log4j.ConsoleAppender',
    // A peer redirects its standard output after log4j has started.
    'log4j.appender.console.follow=true',
    'log4j.appender.console.layout=org.apache.log4j.PatternLayout',
    'log4j.appender.console.layout.ConversionPattern=%d %p %c{1}: %m%n',
  ];
  site.write('classes/log4j.properties', `${log.join('\n')}\n`);
}
