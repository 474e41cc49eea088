/**
 * The options of every Maven run. By default, Maven 3.10 requests an index from each repository that the POM of a
 * dependency names, although all artifacts are in Maven Central.
 */
export const MAVEN_FLAGS = ['--batch-mode', '-Daether.remoteRepositoryFilter.prefixes=false'];

export const DEPENDENCY_PLUGIN = 'org.apache.maven.plugins:maven-dependency-plugin:3.11.0';
