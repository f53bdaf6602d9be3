export { VERSION } from '../base/build.ts';
