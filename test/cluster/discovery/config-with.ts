/** Loads the configuration of a node from `key=value` texts. */
import { type Config, configSchema } from '../../../app/config.ts';
import type { LoadedConfig } from '../../../runtime/config/load.ts';

const machine = { hostname: 'mail.example.org', cores: 4 };

export const loadWith = (...sets: string[]): LoadedConfig<Config> => configSchema.load({ machine, sets });
export const configWith = (...sets: string[]): Config => loadWith(...sets).config;
