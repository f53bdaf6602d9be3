export interface Mount {
  readonly point: string;
  /** Its files are lost when the container is removed and created again. */
  readonly isTemporary: boolean;
}

/** The file systems of the container in which the server runs. */
export interface ContainerMounts {
  readonly all: readonly Mount[];
  /** The mount that holds a path, which need not exist. */
  holding(path: string): Mount;
}
