export { type SendOptions, sendChange } from '../../../views/operations/send-change.js';
