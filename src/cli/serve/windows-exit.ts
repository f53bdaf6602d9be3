/** The handle by which a process refers to itself. */
const CURRENT_PROCESS = -1;

export type Terminate = (code: number) => void;

/** Ends this process without waiting for its threads. A signal would always give exit code 1. */
export async function loadTerminate(): Promise<Terminate> {
  const kernel = (await import('koffi')).default.load('kernel32.dll');
  const terminate = kernel.func('int __stdcall TerminateProcess(intptr_t, uint32_t)');
  return (code) => void terminate(CURRENT_PROCESS, code);
}
