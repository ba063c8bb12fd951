/** All endpoints of the admin API. */
import { httpTables } from '../../app/http.ts';

export const allEndpoints = await httpTables.endpoints();
